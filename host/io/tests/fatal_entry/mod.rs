//! An entry that no state machine can apply: the node records it, and continues once it is told to refuse it.

use archipel_host_io::{RequestError, fatal_entry, read_stopped_nodes, refuse_fatal_entry};
use harness::Folder;
use kernel::{Bytes, FatalError};

use super::{
    config,
    echo::{EchoMachine, POISON, Request, written},
    read, runtime, start_single, values, write,
};

#[test]
fn a_node_records_its_fatal_entry_and_continues_once_it_is_refused() {
    let runtime = runtime();
    let folder = Folder::new("fatal-entry");
    let running = start_single(&folder);
    write(&runtime, &running.handle(), 0, 3);
    let handle = running.handle();
    let poison = handle.request(Request::Write(Bytes::from_static(POISON)));
    assert_eq!(runtime.block_on(poison), Err(RequestError::Unknown));
    assert!(matches!(running.join(), Some(FatalError::StateMachine(_))));

    let fatal = fatal_entry(&folder).unwrap().expect("the entry is recorded");
    assert_eq!(fatal.description, "a command Echo of 6 bytes");
    assert!(fatal.error.contains("no state machine can apply poison"), "{}", fatal.error);
    // Another start stops at the same entry, but the data can still be read.
    assert!(start_single(&folder).join().is_some());
    assert_eq!(fatal_entry(&folder).unwrap(), Some(fatal.clone()));
    let config = config(&folder, 1, &[String::from("127.0.0.1:0")]);
    let before =
        written(&read_stopped_nodes(std::slice::from_ref(&config), EchoMachine).unwrap().view);
    assert!(before.iter().all(|value| value != POISON), "the state before the entry is read");

    assert_eq!(refuse_fatal_entry(&config).unwrap(), Some(fatal));
    assert_eq!(
        refuse_fatal_entry(&config).unwrap(),
        None,
        "it is recorded only until it is refused"
    );
    for restart in 1..3 {
        let running = start_single(&folder);
        write(&runtime, &running.handle(), 2 + restart, 1);
        assert_eq!(read(&runtime, &running.handle()), values(3 + restart));
        assert_eq!(fatal_entry(&folder).unwrap(), None);
        assert_eq!(running.stop(), None);
    }
}
