//! A replica that is restored from its image behaves exactly like the original: a simulation produces the same events
//! whether or not every node is repeatedly replaced by its image.

use clusters::{KvCluster, RaftNode};
use engine::{
    Boot, ClientRequest, OperatorChange, RegisterCall, Registers, Settings, SimulatedSystem, run,
};
use kernel::{
    Bytes, DiskSpace, Effects, Image, Input, Instant, Node, NodeId, ReadView, Rng, Session,
};

type Replica = <KvCluster as SimulatedSystem>::Node;
type Message = <Replica as Node>::Message;
type Request = <Replica as Node>::Request;

/// The number of seeds that run both with and without images.
const SEEDS: u64 = 12;

/// The number of inputs after each image whose effects are compared exactly.
const INPUTS_COMPARED: u64 = 5;

/// Replicas that are replaced by their images.
struct RestoredFromImage {
    plain: KvCluster,
    /// The number of inputs between images.
    every: u64,
}

/// A replica, and a copy that was restored from its image a while ago.
struct ReplicaPair {
    replica: Replica,
    twin: Replica,
    inputs: u64,
    every: u64,
}

/// The image of a replica. The simulations of this test have no mutants.
fn image_of(replica: &Replica) -> Bytes {
    match replica {
        RaftNode::Correct(raft) => raft.image(),
        RaftNode::Mutated(..) => panic!("a mutated replica has no image"),
    }
}

impl ReplicaPair {
    fn replace(&mut self) {
        let image = image_of(&self.replica);
        assert!(image_of(&self.twin) == image, "twins that were given the same are the same");
        let read =
            || RaftNode::Correct(Image::from_image(image.clone()).expect("an image of this build"));
        self.replica = read();
        self.twin = read();
        assert!(image_of(&self.replica) == image, "an image of an image is the same");
    }
}

impl Node for ReplicaPair {
    type Message = Message;
    type Request = Request;
    type Status = <Replica as Node>::Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Message, Request>,
        effects: &mut Effects<Message>,
    ) {
        let since = self.inputs % self.every;
        self.inputs += 1;
        if since == 0 {
            self.replace();
        }
        let mut of_twin = Vec::new();
        self.twin.handle(now, input.clone(), &mut of_twin);
        let first = effects.len();
        self.replica.handle(now, input, effects);
        // Later differences show up in the next image, and in the events of the simulation.
        if since < INPUTS_COMPARED {
            assert_eq!(format!("{:?}", &effects[first..]), format!("{of_twin:?}"));
        }
        assert_eq!(self.replica.deadline(), self.twin.deadline());
    }

    fn deadline(&self) -> Option<Instant> {
        self.replica.deadline()
    }

    fn status(&self) -> Self::Status {
        self.replica.status()
    }

    fn check(&self) {
        self.replica.check();
    }

    fn limited_command<'a>(&self, request: &'a Request) -> Option<(DiskSpace, &'a Bytes)> {
        self.replica.limited_command(request)
    }
}

impl SimulatedSystem for RestoredFromImage {
    type Node = ReplicaPair;
    type Machine = <KvCluster as SimulatedSystem>::Machine;
    type Workload = Registers;

    fn new_state_machine(&self) -> Self::Machine {
        self.plain.new_state_machine()
    }

    fn boot(&self, boot: Boot) -> ReplicaPair {
        let replica = self.plain.boot(boot);
        let twin = replica.clone();
        ReplicaPair { replica, twin, inputs: 0, every: self.every }
    }

    fn new_workload(&self, settings: &Settings) -> Registers {
        self.plain.new_workload(settings)
    }

    fn request_for(&self, call: &RegisterCall, session: Option<Session>) -> ClientRequest<Request> {
        self.plain.request_for(call, session)
    }

    fn decode_response(
        &self,
        call: &RegisterCall,
        response: Bytes,
    ) -> Result<history_checker::OpOutput, String> {
        self.plain.decode_response(call, response)
    }

    fn unrecorded_request(&self, rng: &mut Rng) -> Option<Request> {
        self.plain.unrecorded_request(rng)
    }

    fn growing_request(&self, bytes: u64) -> Option<Request> {
        self.plain.growing_request(bytes)
    }

    fn check_watch(&mut self, node: NodeId, view: &ReadView) -> Result<(), String> {
        self.plain.check_watch(node, view)
    }

    fn change_request(&self, change: &OperatorChange) -> Request {
        self.plain.change_request(change)
    }

    fn transfer_request(&self, to: Option<NodeId>) -> Request {
        self.plain.transfer_request(to)
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn replicas_restored_from_images_behave_identically() {
    let mut snapshots = 0;
    for seed in 0..SEEDS {
        let every = [10, 50, 250][usize::try_from(seed % 3).expect("small")];
        let imaged = RestoredFromImage { plain: KvCluster::draw(seed), every };
        let expected = run(KvCluster::draw(seed), Settings::draw(seed), None).expect("no finding");
        let found = run(imaged, Settings::draw(seed), None).expect("no finding");
        assert_eq!(found, expected, "seed {seed}, an image every {every} inputs");
        snapshots += found.counters.snapshots;
    }
    assert!(snapshots > 0, "the seeds go far");
}
