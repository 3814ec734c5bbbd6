//! [`METHODS`]: the table from which gRPC, the JSON gateway and the metrics take all methods of the API.

use bytes::Bytes;
use framework::BoxFuture;
use http::Response;
use tonic::{Status, body::Body};

use super::{EtcdService, gateway, kv::is_read_only, streaming, unary};

type Handler<T> = fn(&EtcdService, Bytes) -> BoxFuture<'_, Result<T, Status>>;

/// A method of a service.
pub(crate) struct Method {
    /// Its path in gRPC.
    pub(crate) path: &'static str,
    pub(crate) grpc: GrpcHandler,
    /// Its paths below `/v3/`, and its handler for a JSON body.
    pub(crate) gateway: Option<(&'static [&'static str], Handler<Response<Body>>)>,
}

/// Turns the body of a gRPC request into that of its response.
pub(crate) enum GrpcHandler {
    Unary(Handler<Bytes>),
    ServerStream(Handler<Body>),
    BidiStream(fn(&EtcdService, Body) -> Body),
}

/// A row of the table: the path in gRPC, the kind, the function of [`EtcdService`], and the paths in the gateway.
macro_rules! method {
    ($path:literal, $kind:ident $function:ident) => {
        Method { path: $path, grpc: grpc_handler!($kind $function), gateway: None }
    };
    ($path:literal, $kind:ident $function:ident $(($($option:tt)+))?, $($paths:literal),+) => {
        Method {
            path: $path,
            grpc: grpc_handler!($kind $function $(, $($option)+)?),
            gateway: Some((&[$($paths),+], |etcd, body| {
                Box::pin(gateway::call::$kind(body, |request| etcd.$function(request)))
            })),
        }
    };
}

/// A unary method may say which of its requests only read, and a stream may have its own encoding.
macro_rules! grpc_handler {
    (unary $function:ident) => { grpc_handler!(unary $function, |_| false) };
    (unary $function:ident, $is_read:expr) => {
        GrpcHandler::Unary(|etcd, body| {
            Box::pin(unary::respond(&etcd.node_server, body, $is_read, |request| etcd.$function(request)))
        })
    };
    (server_stream $function:ident) => {
        GrpcHandler::ServerStream(|etcd, body| {
            Box::pin(async { etcd.$function(unary::decode_message(body)?).await.map(streaming::encode) })
        })
    };
    (bidi_stream $function:ident) => {
        GrpcHandler::BidiStream(|etcd, body| {
            streaming::encode(etcd.$function(streaming::decode(body, streaming::REQUEST_BYTES_MAX)))
        })
    };
    (bidi_stream $function:ident, $encoded:ident) => { GrpcHandler::BidiStream(EtcdService::$encoded) };
}

/// All methods. The table is searched from the top, where the frequent ones are.
#[rustfmt::skip]
pub(crate) const METHODS: &[Method] = &[
    method!("/etcdserverpb.KV/Range", unary range(|_| true), "kv/range"),
    method!("/etcdserverpb.KV/Put", unary put, "kv/put"),
    method!("/etcdserverpb.KV/DeleteRange", unary delete_range, "kv/deleterange"),
    method!("/etcdserverpb.KV/Txn", unary txn(is_read_only), "kv/txn"),
    method!("/etcdserverpb.KV/Compact", unary compact, "kv/compaction"),

    method!("/etcdserverpb.Watch/Watch", bidi_stream watch(watch_by_grpc), "watch"),

    method!("/etcdserverpb.Lease/LeaseGrant", unary lease_grant, "lease/grant"),
    method!("/etcdserverpb.Lease/LeaseRevoke", unary lease_revoke, "lease/revoke", "kv/lease/revoke"),
    method!("/etcdserverpb.Lease/LeaseKeepAlive", bidi_stream lease_keep_alive, "lease/keepalive"),
    method!("/etcdserverpb.Lease/LeaseTimeToLive", unary lease_time_to_live, "lease/timetolive", "kv/lease/timetolive"),
    method!("/etcdserverpb.Lease/LeaseLeases", unary lease_leases, "lease/leases", "kv/lease/leases"),

    method!("/etcdserverpb.Cluster/MemberAdd", unary member_add, "cluster/member/add"),
    method!("/etcdserverpb.Cluster/MemberRemove", unary member_remove, "cluster/member/remove"),
    method!("/etcdserverpb.Cluster/MemberUpdate", unary member_update, "cluster/member/update"),
    method!("/etcdserverpb.Cluster/MemberList", unary member_list, "cluster/member/list"),
    method!("/etcdserverpb.Cluster/MemberPromote", unary member_promote, "cluster/member/promote"),

    method!("/etcdserverpb.Maintenance/Alarm", unary alarm, "maintenance/alarm"),
    method!("/etcdserverpb.Maintenance/Status", unary status, "maintenance/status"),
    method!("/etcdserverpb.Maintenance/Defragment", unary defragment, "maintenance/defragment"),
    method!("/etcdserverpb.Maintenance/Hash", unary hash, "maintenance/hash"),
    method!("/etcdserverpb.Maintenance/HashKV", unary hash_kv, "maintenance/hashkv"),
    method!("/etcdserverpb.Maintenance/Snapshot", server_stream snapshot, "maintenance/snapshot"),
    method!("/etcdserverpb.Maintenance/MoveLeader", unary move_leader, "maintenance/transfer-leadership"),
    method!("/etcdserverpb.Maintenance/Downgrade", unary downgrade, "maintenance/downgrade"),

    method!("/etcdserverpb.Auth/AuthEnable", unary auth_enable, "auth/enable"),
    method!("/etcdserverpb.Auth/AuthDisable", unary auth_disable, "auth/disable"),
    method!("/etcdserverpb.Auth/AuthStatus", unary auth_status, "auth/status"),
    method!("/etcdserverpb.Auth/Authenticate", unary authenticate, "auth/authenticate"),
    method!("/etcdserverpb.Auth/UserAdd", unary user_add, "auth/user/add"),
    method!("/etcdserverpb.Auth/UserGet", unary user_get, "auth/user/get"),
    method!("/etcdserverpb.Auth/UserList", unary user_list, "auth/user/list"),
    method!("/etcdserverpb.Auth/UserDelete", unary user_delete, "auth/user/delete"),
    method!("/etcdserverpb.Auth/UserChangePassword", unary user_change_password, "auth/user/changepw"),
    method!("/etcdserverpb.Auth/UserGrantRole", unary user_grant_role, "auth/user/grant"),
    method!("/etcdserverpb.Auth/UserRevokeRole", unary user_revoke_role, "auth/user/revoke"),
    method!("/etcdserverpb.Auth/RoleAdd", unary role_add, "auth/role/add"),
    method!("/etcdserverpb.Auth/RoleGet", unary role_get, "auth/role/get"),
    method!("/etcdserverpb.Auth/RoleList", unary role_list, "auth/role/list"),
    method!("/etcdserverpb.Auth/RoleDelete", unary role_delete, "auth/role/delete"),
    method!("/etcdserverpb.Auth/RoleGrantPermission", unary role_grant_permission, "auth/role/grant"),
    method!("/etcdserverpb.Auth/RoleRevokePermission", unary role_revoke_permission, "auth/role/revoke"),

    method!("/v3lockpb.Lock/Lock", unary lock, "lock/lock"),
    method!("/v3lockpb.Lock/Unlock", unary unlock, "lock/unlock"),

    method!("/v3electionpb.Election/Campaign", unary campaign, "election/campaign"),
    method!("/v3electionpb.Election/Proclaim", unary proclaim, "election/proclaim"),
    method!("/v3electionpb.Election/Leader", unary leader, "election/leader"),
    method!("/v3electionpb.Election/Observe", server_stream observe, "election/observe"),
    method!("/v3electionpb.Election/Resign", unary resign, "election/resign"),

    method!("/grpc.health.v1.Health/Check", unary check_health),
    method!("/grpc.health.v1.Health/Watch", server_stream watch_health),
];

impl Method {
    /// The method with this path in gRPC. The errors are those of Go's servers.
    pub(crate) fn find(path: &str) -> Result<&'static Self, Status> {
        METHODS.iter().find(|method| method.path == path).ok_or_else(|| {
            let (service, name) = split_path(path);
            Status::unimplemented(
                match METHODS.iter().any(|method| split_path(method.path).0 == service) {
                    true => format!("unknown method {name} for service {service}"),
                    false => format!("unknown service {service}"),
                },
            )
        })
    }

    /// The method with this path in the gateway.
    pub(crate) fn find_in_gateway(path: &str) -> Option<&'static Self> {
        let path = gateway::strip_prefix(path)?;
        METHODS.iter().find(|method| method.gateway.is_some_and(|(paths, _)| paths.contains(&path)))
    }

    /// The type of the call as gRPC's metrics label it, which depends on whether requests and responses are streams.
    pub(crate) const fn kind(&self) -> &'static str {
        match self.grpc {
            GrpcHandler::Unary(_) => "unary",
            GrpcHandler::ServerStream(_) => "server_stream",
            GrpcHandler::BidiStream(_) => "bidi_stream",
        }
    }
}

/// The service and the method that a path names.
fn split_path(path: &str) -> (&str, &str) {
    let path = path.trim_start_matches('/');
    path.split_once('/').unwrap_or((path, ""))
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, fs};

    use super::{METHODS, Method};

    #[test]
    fn the_table_lists_the_methods_of_the_proto_files() {
        let mut declared = BTreeSet::new();
        for file in folder_listing::read_dir("messages/proto").unwrap() {
            let text = fs::read_to_string(file.unwrap().path()).unwrap();
            let mut package = "";
            let mut service = "";
            for line in text.lines() {
                match line.trim().split([' ', '(', ';']).collect::<Vec<_>>()[..] {
                    ["package", name, ..] => package = name,
                    ["service", name, ..] => service = name,
                    ["rpc", name, ..] => {
                        let kind = ["unary", "server_stream", "bidi_stream"]
                            [line.matches("(stream ").count()];
                        declared.insert((format!("/{package}.{service}/{name}"), kind));
                    }
                    _ => {}
                }
            }
        }
        assert_eq!(
            declared,
            METHODS.iter().map(|method| (method.path.to_owned(), method.kind())).collect()
        );
    }

    #[test]
    fn the_error_for_an_unknown_path_names_the_unknown_part() {
        let error = |path| Method::find(path).err().unwrap().message().to_owned();
        assert_eq!(error("/etcdserverpb.KV/Get"), "unknown method Get for service etcdserverpb.KV");
        assert_eq!(error("/other.KV/Range"), "unknown service other.KV");
    }
}
