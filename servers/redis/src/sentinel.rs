//! `SENTINEL`: every node answers as a Sentinel. Any name is accepted for the master.

use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use kernel::NodeId;

use super::{
    client::Client,
    master::{HostAndPort, MASTER_NAME},
};

/// The fields of a node, by their names in Redis.
type Fields = Vec<(&'static str, String)>;

/// A node as Sentinels show it.
#[derive(Clone)]
struct SentinelNode {
    id: NodeId,
    address: HostAndPort,
}

/// The id of a node as Redis formats it.
fn run_id(node: NodeId) -> String {
    format!("{:040x}", node.0)
}

impl Client {
    /// The address by which this client has reached the node.
    fn local_address(&self) -> Option<SocketAddr> {
        self.server.clients().get(&self.number)?.local.parse().ok()
    }

    /// The master, and the other nodes.
    async fn sentinel_nodes(&self) -> (SentinelNode, Vec<SentinelNode>) {
        let (addresses, local) = (self.server.redis_addresses().await, self.local_address());
        let (me, leader) = {
            let status = self.server.node_server.node.status();
            (status.me.node, status.leader)
        };
        let local_ip: Option<IpAddr> = local.map(|local| local.ip());
        let nodes = addresses.iter().filter_map(|(id, address)| {
            Some(SentinelNode {
                id: *id,
                address: HostAndPort::parse(address)?.seen_from(local_ip),
            })
        });
        let mut nodes: Vec<_> = nodes.collect();
        let master = nodes.iter().find(|node| Some(node.id) == leader).cloned();
        // If the leader serves no Redis clients, or a member runs an earlier version, this node is the master: it
        // accepts every command.
        let master = master.unwrap_or_else(|| {
            let local = local.map(|it| (it.ip().to_canonical().to_string(), it.port().to_string()));
            let (host, port) = local.unwrap_or_else(|| ("127.0.0.1".to_owned(), "6379".to_owned()));
            SentinelNode { id: me, address: HostAndPort { host, port } }
        });
        // Redis leaves out the Sentinel that answers.
        nodes.retain(|node| node.id != me);
        (master, nodes)
    }

    pub(super) async fn sentinel(&mut self, args: &[Bytes]) {
        let (master, others) = self.sentinel_nodes().await;
        if let Some(name) = args.get(2) {
            self.server.master_names.add(&String::from_utf8_lossy(name));
        }
        match (args[1].to_ascii_lowercase().as_slice(), &args[2..]) {
            (b"get-master-addr-by-name", [_]) => {
                self.reply.list(2);
                self.reply.bulk(master.address.host.as_bytes());
                self.reply.bulk(master.address.port.as_bytes());
            }
            (b"masters", []) => {
                self.reply.list(1);
                self.write_fields(&master_fields(MASTER_NAME, &master, others.len()));
            }
            (b"master", [name]) => {
                let name = String::from_utf8_lossy(name);
                self.write_fields(&master_fields(&name, &master, others.len()));
            }
            (b"sentinels", [_]) => {
                self.reply.list(others.len() as u64);
                others.iter().for_each(|node| self.write_fields(&sentinel_fields(node)));
            }
            (b"replicas" | b"slaves", [_]) => self.reply.list(0),
            (b"ckquorum", [_]) => {
                let text = format!(
                    "OK {} usable Sentinels. Quorum and failover authorization can be reached",
                    others.len() + 1
                );
                self.reply.status(&text);
            }
            (b"is-master-down-by-addr", [_, _, _, _]) => {
                self.reply.list(3);
                self.reply.integer(0);
                self.reply.bulk(b"*");
                self.reply.integer(0);
            }
            (b"myid", []) => self.reply.bulk(run_id(self.server.node_server.node.me().node).as_bytes()),
            (b"failover" | b"monitor" | b"remove" | b"reset" | b"set", _) => self.reply.error(
                b"ERR The nodes elect their leader themselves. `archipel member` shows and changes the members.",
            ),
            _ => self.unknown_subcommand("SENTINEL", &args[1]),
        }
    }

    fn write_fields(&mut self, fields: &Fields) {
        self.reply.map(fields.len() as u64);
        for (name, value) in fields {
            self.reply.bulk(name.as_bytes());
            self.reply.bulk(value.as_bytes());
        }
    }
}

/// The fields that all kinds of nodes have. The times are those of a node that has just responded.
fn common_fields(name: String, node: &SentinelNode, flags: &str) -> Fields {
    let mut fields = vec![
        ("name", name),
        ("ip", node.address.host.clone()),
        ("port", node.address.port.clone()),
        ("runid", run_id(node.id)),
        ("flags", flags.to_owned()),
    ];
    for name in ["link-pending-commands", "last-ping-sent", "last-ok-ping-reply", "last-ping-reply"]
    {
        fields.push((name, "0".to_owned()));
    }
    fields.push(("link-refcount", "1".to_owned()));
    fields.push(("down-after-milliseconds", "1000".to_owned()));
    fields
}

fn master_fields(name: &str, node: &SentinelNode, others: usize) -> Fields {
    let mut fields = common_fields(name.to_owned(), node, "master");
    fields.extend([
        ("info-refresh", "0".to_owned()),
        ("role-reported", "master".to_owned()),
        ("role-reported-time", "0".to_owned()),
        ("config-epoch", "0".to_owned()),
        ("num-slaves", "0".to_owned()),
        ("num-other-sentinels", others.to_string()),
        ("quorum", (others.div_ceil(2) + 1).to_string()),
        ("failover-timeout", "180000".to_owned()),
        ("parallel-syncs", "1".to_owned()),
    ]);
    fields
}

fn sentinel_fields(node: &SentinelNode) -> Fields {
    let mut fields = common_fields(run_id(node.id), node, "sentinel");
    fields.extend([
        ("last-hello-message", "0".to_owned()),
        ("voted-leader", "?".to_owned()),
        ("voted-leader-epoch", "0".to_owned()),
    ]);
    fields
}
