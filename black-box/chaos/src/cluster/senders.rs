//! [`Senders`]: finds the node that opened a connection, from the source port. `proxy = "node"` needs this lookup when
//! connections are not intercepted. The lookup works only on Linux.

use std::{
    collections::BTreeMap,
    net::TcpStream,
    sync::{Arc, Mutex, PoisonError},
};

use process_table::proc_fs;

use crate::socket_table::find_inode;

/// Maps process group ids to node indexes.
#[derive(Clone, Debug, Default)]
pub(super) struct Senders(Arc<Mutex<BTreeMap<u32, usize>>>);

impl Senders {
    pub(super) fn add(&self, group: u32, node: usize) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert(group, node);
    }

    /// Returns the node that opened a connection. `None` if the sender has already closed its socket, or is not a node.
    pub(super) fn find(&self, accepted: &TcpStream) -> Option<usize> {
        let inode = find_inode(accepted.peer_addr().ok()?, accepted.local_addr().ok()?).ok()??;
        let mut processes = self.processes().into_iter();
        processes
            .find(|(id, _)| proc_fs::sockets(*id).any(|socket| socket == inode))
            .map(|(_, node)| node)
    }

    /// Maps process ids to nodes, for all members of the nodes' process groups and their descendants.
    fn processes(&self) -> BTreeMap<u32, usize> {
        let groups = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let all = proc_fs::all();
        let mut processes = BTreeMap::new();

        // A child may be listed before its parent, so repeat until a pass adds no process.
        loop {
            let count = processes.len();
            for process in &all {
                let node =
                    groups.get(&process.group).or_else(|| processes.get(&process.parent)).copied();
                processes.extend(node.map(|node| (process.id, node)));
            }
            if processes.len() == count {
                return processes;
            }
        }
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::net::TcpListener;

    use super::{Senders, TcpStream, proc_fs};

    #[test]
    fn a_connection_belongs_to_the_node_whose_process_owns_the_socket() {
        let senders = Senders::default();
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let _sender = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let (accepted, _) = listener.accept().unwrap();
        assert_eq!(senders.find(&accepted), None);
        senders.add(proc_fs::find("self").unwrap().group, 2);
        assert_eq!(senders.find(&accepted), Some(2));
    }
}
