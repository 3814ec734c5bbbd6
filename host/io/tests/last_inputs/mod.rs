//! The last inputs of a node that breaks an invariant.

use std::{
    fs,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
};

use archipel_host_io::{FlightRecorder, LastInputs, LastInputsError, NoticeSink, RecordedNode};
use harness::Folder;
use kernel::{Bytes, FatalError, Image, Incarnation, Input, Instant, Node, NodeId, PeerId, Ticket};

use super::{
    config,
    echo::{Echo, Request},
    runtime, start_host, start_single, write,
};

/// Runs a host, sends it `writes` writes and then breaks it. Returns its error and its notices.
fn run_until_broken(folder: &Path, writes: usize) -> (FatalError, Vec<String>) {
    let notices = Arc::new(Mutex::new(Vec::new()));
    let listener = Arc::clone(&notices);
    let mut config = config(folder, 1, &[String::from("127.0.0.1:0")]);
    config.notices = NoticeSink::new(move |sentence| {
        listener.lock().unwrap().push(String::from(sentence));
    });
    let running = start_host(config);
    let runtime = runtime();
    write(&runtime, &running.handle(), 0, writes);
    assert!(runtime.block_on(running.handle().request(Request::Break)).is_err());
    let fault = running.join().unwrap();
    let notices = notices.lock().unwrap().clone();
    (fault, notices)
}

/// Path of the file for `incarnation`.
fn last_inputs_path(folder: &Path, incarnation: u64) -> PathBuf {
    folder.join(format!("last-inputs-{incarnation}.replay"))
}

/// Replays all recorded inputs. Returns the panic message if there is one.
fn replay(last_inputs: LastInputs<Echo>) -> Option<String> {
    let LastInputs { mut node, inputs, .. } = last_inputs;
    for (now, input) in inputs {
        let handle_input = AssertUnwindSafe(|| node.handle(now, input, &mut Vec::new()));
        if let Err(payload) = catch_unwind(handle_input) {
            return payload.downcast_ref::<&str>().map(|text| String::from(*text));
        }
    }
    None
}

#[test]
fn the_last_inputs_of_a_broken_node_reproduce_the_failure() {
    let folder = Folder::new("last-inputs");
    let (fault, notices) = run_until_broken(&folder, 10);
    let path = last_inputs_path(&folder, 1);
    let command = format!("archipel replay {}", path.display());
    assert!(notices.iter().any(|sentence| sentence.contains(&command)), "{notices:?}");

    let last_inputs = LastInputs::<Echo>::read(&path).unwrap();
    assert_eq!(
        last_inputs.recorded_node.me,
        PeerId { node: NodeId(1), incarnation: Incarnation(1) }
    );
    assert_eq!(
        (last_inputs.inputs_before, last_inputs.broken_invariant.as_str()),
        (0, fault.to_string().as_str())
    );
    let last = last_inputs.inputs.last();
    assert!(matches!(last, Some((_, Input::Request { request: Request::Break, .. }))), "{last:?}");
    assert!(last_inputs.inputs.len() > 10);
    assert_eq!(replay(last_inputs).as_deref(), Some("a test asked for this panic"));
}

#[test]
fn a_clean_stop_writes_no_last_inputs() {
    let path = Folder::new("last-inputs-none");
    let running = start_single(&path);
    write(&runtime(), &running.handle(), 0, 10);
    assert_eq!(running.stop(), None);
    assert!(!last_inputs_path(&path, 1).exists());
}

#[test]
fn only_the_three_latest_files_are_kept() {
    let folder = Folder::new("last-inputs-few");
    for _ in 0..5 {
        run_until_broken(&folder, 0);
    }
    let exists: Vec<bool> =
        (1..=5).map(|incarnation| last_inputs_path(&folder, incarnation).exists()).collect();
    assert_eq!(exists, [false, false, true, true, true]);
}

#[test]
fn an_unusable_file_is_refused_with_a_reason() {
    let folder = Folder::new("last-inputs-unusable");
    run_until_broken(&folder, 10);
    let path = last_inputs_path(&folder, 1);
    let original = fs::read(&path).unwrap();
    let read_error = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        LastInputs::<Echo>::read(&path).unwrap_err()
    };
    let with_changed_byte = |offset: usize| {
        let mut bytes = original.clone();
        bytes[offset] ^= 1;
        bytes
    };
    assert!(matches!(read_error(b"no such file"), LastInputsError::OtherFile));
    assert!(matches!(read_error(&with_changed_byte(0)), LastInputsError::OtherFile));
    assert!(
        matches!(read_error(&with_changed_byte(8)), LastInputsError::OtherVersion { .. }),
        "the format"
    );
    assert!(
        matches!(read_error(&with_changed_byte(16)), LastInputsError::OtherVersion { .. }),
        "the version"
    );
    for offset in [40, original.len() - 1] {
        assert!(matches!(read_error(&with_changed_byte(offset)), LastInputsError::Damaged));
    }
    assert!(matches!(read_error(&original[..original.len() - 1]), LastInputsError::Damaged));
    fs::remove_file(&path).unwrap();
    let missing = LastInputs::<Echo>::read(&path).unwrap_err();
    assert!(matches!(missing, LastInputsError::Reading(_)), "{missing}");
}

/// The file always begins with an image and covers at least one full half.
#[test]
fn the_recording_is_bounded_and_its_image_matches_its_inputs() {
    const INPUT_BYTES: usize = 100_000;
    let me = PeerId { node: NodeId(1), incarnation: Incarnation(1) };
    let name = "node1".to_owned();
    let system = "echo".to_owned();
    let recorded_node = RecordedNode { me, name, system, started_ns: 7 };
    let mut node = Echo::new(archipel_host_io::Boot {
        me,
        seed: 0,
        now: Instant(0),
        hard: Default::default(),
        base: Default::default(),
        base_cluster_time: Default::default(),
        membership: Default::default(),
        entries: Vec::new(),
        applied: Default::default(),
        lineage: Default::default(),
        uncertain_until: None,
    });
    let mut recorder = FlightRecorder::new(&node, recorded_node);
    for ticket in 1..=300 {
        let request = Request::Write(Bytes::from(vec![0; INPUT_BYTES]));
        let input = Input::Request { ticket: Ticket(ticket), request, wall_ms: 0 };
        recorder.record(&node, Instant(ticket), &input);
        node.handle(Instant(ticket), input, &mut Vec::new());
    }
    let folder = Folder::new("last-inputs-bounded");
    let path = last_inputs_path(&folder, 1);
    fs::write(&path, recorder.to_file("nothing")).unwrap();
    let last_inputs = LastInputs::<Echo>::read(&path).unwrap();
    let bytes = last_inputs.inputs.len() * INPUT_BYTES;
    assert!((4 << 20..9 << 20).contains(&bytes), "{bytes} bytes of inputs");
    assert_eq!(last_inputs.inputs_before + last_inputs.inputs.len() as u64, 300);
    assert_eq!(
        last_inputs.inputs[0].0,
        Instant(last_inputs.inputs_before + 1),
        "the first is the one after the image"
    );
    let mut replayed = last_inputs.node;
    for (now, input) in last_inputs.inputs {
        replayed.handle(now, input, &mut Vec::new());
    }
    assert!(replayed.image() == node.image());
}
