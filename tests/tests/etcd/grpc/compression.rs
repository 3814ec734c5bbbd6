//! Clients that compress their requests.

use std::{io::Write, net::TcpStream};

use bytes::Bytes;
use etcd_messages::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    WatchResponse,
};
use http_body_util::BodyExt;
use miniz_oxide::deflate::compress_to_vec;
use prost::Message;
use tonic::Code;

use super::{Client, PUT, WATCH, decode, memory, plain, put, watch, with_prefix};
use crate::etcd::servers::{Cluster, Program, block_on};

const GZIP: &[(&str, &str)] = &[("grpc-encoding", "gzip")];

/// A gzip-compressed message. Level 0 does not reduce its size.
fn gzip(message: &impl Message, level: u8) -> Bytes {
    let data = message.encode_to_vec();
    let shift = |crc: u32, _| (crc >> 1) ^ ((crc & 1) * 0xedb8_8320);
    let crc = !data.iter().fold(!0, |crc, byte| (0..8).fold(crc ^ u32::from(*byte), shift));
    let trailer = [crc, u32::try_from(data.len()).unwrap()].map(u32::to_le_bytes);
    let header = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
    with_prefix(1, &[&header, &*compress_to_vec(&data, level), trailer.as_flattened()].concat())
}

#[test]
fn calls_and_streams_may_use_gzip() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let client = Client::connect(&cluster).await;
        for (bytes, level) in [(10, 1), (20_000, 0), (500_000, 1)] {
            client.call(PUT, GZIP, gzip(&put("a", bytes), level)).await.unwrap();
            assert!(client.value("a").await.unwrap() == put("a", bytes).value, "{bytes}");
        }
        let grant = gzip(&LeaseGrantRequest { ttl: 3600, id: 7 }, 1);
        let granted = client.call("/etcdserverpb.Lease/LeaseGrant", GZIP, grant).await.unwrap();
        assert_eq!(decode::<LeaseGrantResponse>(granted).id, 7);

        // Each message of a stream has its own compression flag.
        let renewal = LeaseKeepAliveRequest { id: 7 };
        let renewals = [gzip(&renewal, 1), plain(&renewal), gzip(&renewal, 0)].concat().into();
        let renewed =
            client.call("/etcdserverpb.Lease/LeaseKeepAlive", GZIP, renewals).await.unwrap();
        for response in renewed.chunks(renewed.len() / 3) {
            assert_eq!(decode::<LeaseKeepAliveResponse>(renewed.slice_ref(response)).ttl, 3600);
        }
        let mut events = client.send(WATCH, GZIP, gzip(&watch("a"), 1)).await.into_body();
        let created = events.frame().await.unwrap().unwrap().into_data().unwrap();
        assert!(decode::<WatchResponse>(created).created);
    });
}

#[test]
fn a_message_of_several_gzip_members_is_decompressed_completely() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let client = Client::connect(&cluster).await;
        // The second gzip member only replaces the key.
        let members = [gzip(&put("a", 100_000), 1).slice(5..), gzip(&put("b", 0), 1).slice(5..)];
        client.call(PUT, GZIP, with_prefix(1, &members.concat())).await.unwrap();
        assert_eq!(client.value("b").await.unwrap().len(), 100_000);
    });
}

#[test]
fn a_small_message_does_not_wait_behind_large_requests() {
    let cluster = memory::start();
    let head = b"POST /kv HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1000001\r\n\r\n";
    let send_incomplete = |_| {
        let mut socket = TcpStream::connect(cluster.nodes[0].address()).unwrap();
        socket.write_all(&[&head[..], &vec![b' '; 1_000_000]].concat()).unwrap();
        socket
    };
    let _incomplete: Vec<TcpStream> = (0..7).map(send_incomplete).collect();
    block_on(async {
        let client = Client::connect(&cluster).await;
        let headers = [GZIP[0], ("grpc-timeout", "1M")];
        for _ in 0..10 {
            client.call(PUT, &headers, gzip(&put("a", 20_000), 0)).await.unwrap();
        }
    });
}

#[test]
fn a_message_that_cannot_be_decompressed_is_refused() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let client = Client::connect(&cluster).await;
        let small = gzip(&put("a", 10), 1);
        for (encoding, body, code) in [
            ("gzip", gzip(&put("a", 2_200_000), 1), Code::ResourceExhausted),
            ("gzip", with_prefix(1, &small[5..small.len() - 1]), Code::Internal),
            ("gzip", with_prefix(2, &small[5..]), Code::Internal),
            ("identity", small.clone(), Code::Internal),
            ("snappy", small.clone(), Code::Unimplemented),
        ] {
            for path in [PUT, WATCH] {
                let outcome = client.call(path, &[("grpc-encoding", encoding)], body.clone()).await;
                assert_eq!(outcome, Err(code), "{path} {encoding}");
            }
        }
        assert_eq!(client.value("a").await, None);
    });
}
