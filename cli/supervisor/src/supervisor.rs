//! Starts the nodes of a cluster, watches them, and restarts those that end.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddrV4},
    sync::Arc,
    time::{Duration, Instant},
};

use command::{
    exit::{CommandError, CommandResult, Exit},
    stop_signals::StopSignals,
};
use tokio::{
    task::JoinHandle,
    time::{MissedTickBehavior, interval, sleep},
};

use crate::{
    certificates::Certificates,
    controls::{ClusterState, Controls},
    folder::{ClusterFolder, ClusterPorts},
    health::{self, Health},
    links::Links,
    links_switch::LinksSwitch,
    options::UpOptions,
    process::{Process, ProcessEnd},
    view::{NodeRow, View},
};

/// How often to check the processes.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The status of the nodes is queried at every fourth check.
const POLLS_PER_HEALTH_CHECK: u32 = 4;
/// How long the nodes may take to stop before they are killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);
/// Where the controls listen by default: at a free port that only this machine reaches.
const CONTROLS_ADDRESS: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::LOCALHOST, 0);

/// Runs the nodes of one cluster.
pub(crate) struct Supervisor {
    /// Declared before `folder`, so that the controls remove their access file while the folder is still locked.
    controls: Controls,
    folder: ClusterFolder,
    pub(crate) certificates: Option<Certificates>,
    node_options: Vec<String>,
    pub(crate) processes: Vec<Process>,
    pub(crate) healths: Vec<Option<Health>>,
    pub(crate) leader: Option<(String, u64)>,
    pub(crate) links: Arc<Links>,
    /// True if nodes that start from now on get their connections through this process.
    pub(crate) forwards_links: bool,
    /// The rolling restart that enables link forwarding, while it is in progress.
    pub(crate) links_switch: Option<LinksSwitch>,
    view: View,
}

impl Supervisor {
    /// A supervisor for the cluster in `folder`.
    pub(crate) fn new(
        folder: ClusterFolder,
        certificates: Option<Certificates>,
        options: &UpOptions,
    ) -> CommandResult<Self> {
        let names = (1..=folder.nodes()).map(|number| format!("node{number}"));
        let processes: Vec<Process> = names
            .map(|name| {
                let log = folder.path().join(format!("{name}.log"));
                Process::new(name, log)
            })
            .collect();
        let links = Arc::new(Links::new(processes.len()));
        // A single node has no links.
        let forwards_links = folder.nodes() > 1 && options.forward_links;
        let controls = start_controls(options.controls, &folder, &links, certificates.as_ref())?;
        let authority = certificates.as_ref().map(Certificates::authority_file);
        let view = View::new(&folder, authority.as_deref(), &controls.access);
        let mut new = Self {
            healths: vec![None; processes.len()],
            node_options: options.common_node_args(),
            leader: None,
            folder,
            certificates,
            processes,
            links,
            forwards_links,
            links_switch: None,
            controls,
            view,
        };
        new.check_data()?;
        new.report_unused_backup();
        Ok(new)
    }

    /// Nodes load a backup only at their first start, so that a restart with the same options loses no later write.
    fn report_unused_backup(&mut self) {
        let names_backup =
            |option: &String| matches!(option.split('=').next(), Some("--restore" | "--import"));
        let has_data =
            self.processes.iter().any(|process| self.folder.is_initialized(&process.name));
        if has_data && self.node_options.iter().any(names_backup) {
            self.event("The backup is not loaded, because this cluster has data. To restore it, choose a new --dir.");
        }
    }

    /// Starts each line with `name`, for one of several clusters.
    pub(crate) fn with_prefix(self, name: &str) -> Self {
        Self { view: self.view.with_prefix(name), ..self }
    }

    /// Checks that a majority of the nodes still has its data.
    fn check_data(&self) -> CommandResult<()> {
        let lost: Vec<&str> = self
            .processes
            .iter()
            .map(|process| process.name.as_str())
            .filter(|name| self.folder.is_initialized(name) && self.is_empty(name))
            .collect();
        if lost.len() * 2 < self.processes.len() {
            return Ok(());
        }
        Err(CommandError::usage(format!(
            "The data of {} is missing in {}. The remaining nodes are not a majority, so they cannot restore the \
             data. Put the folders back if you have them, or start a new cluster in another folder with --dir.",
            lost.join(", "),
            self.folder.path().display()
        )))
    }

    /// Runs the cluster until Ctrl-C.
    pub(crate) async fn run(&mut self) -> CommandResult<()> {
        let mut stop_signals = StopSignals::listen()?;
        let mut ticks = interval(POLL_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut health_check: Option<JoinHandle<_>> = None;
        for poll in 0u32.. {
            tokio::select! {
                _ = stop_signals.next() => return Ok(()),
                Some(request) = self.controls.action_requests.recv() => {
                    self.handle_action_request(request);
                    continue;
                }
                _ = ticks.tick() => {}
            }
            for index in 0..self.processes.len() {
                self.check_process(index)?;
            }
            // A paused node does not respond, so the health check runs in the background and is only collected once it
            // has finished.
            if let Some(finished) = health_check.take_if(|check| check.is_finished()) {
                // A status may come from a process that has since exited, so it is kept only if the process id still
                // matches.
                let healths = finished.await.unwrap_or_else(|_| vec![None; self.processes.len()]);
                let current =
                    self.processes.iter().map(|process| process.process_id().map(u64::from));
                let healths = healths.into_iter().zip(current);
                let healths = healths.map(|(health, id)| {
                    health.filter(|health: &Health| Some(health.process_id) == id)
                });
                self.update_health(healths.collect())?;
                self.advance_links_switch().await;
            }
            if poll % POLLS_PER_HEALTH_CHECK == 0 && health_check.is_none() {
                health_check = Some(self.query_health());
            }
            self.show();
        }
        Ok(())
    }

    /// Queries the status of all nodes.
    fn query_health(&self) -> JoinHandle<Vec<Option<Health>>> {
        let addresses: Vec<String> =
            (0..self.processes.len()).map(|index| self.address(index)).collect();
        let entry = self.certificates.as_ref().map(|tls| tls.entry.clone()).unwrap_or_default();
        tokio::spawn(async move { health::query_all(&addresses, &entry).await })
    }

    /// Reports an event on the terminal and on the page.
    pub(crate) fn event(&mut self, sentence: &str) {
        self.controls.cluster_state.add_event(sentence);
        self.view.event(sentence);
    }

    /// Shows the current state on the terminal and on the page.
    pub(crate) fn show(&mut self) {
        let rows = self.rows();
        self.controls.cluster_state.set_rows(&rows);
        self.view.show(&rows, &self.controls.cluster_state.cut_links());
    }

    /// Stops all nodes and waits for them. A second Ctrl-C kills them.
    pub(crate) async fn stop(&mut self) {
        self.event("Stopping the nodes.");
        self.show();
        self.controls.stop_clients().await;
        for process in &mut self.processes {
            process.request_stop();
        }
        let deadline = Instant::now() + STOP_TIMEOUT;
        let mut stop_signals = StopSignals::listen().ok();
        while self.processes.iter_mut().any(|process| {
            process.try_wait();
            process.process_id().is_some()
        }) {
            if Instant::now() >= deadline {
                break;
            }
            let Some(stop_signals) = &mut stop_signals else {
                sleep(POLL_INTERVAL).await;
                continue;
            };
            tokio::select! {
                _ = stop_signals.next() => break,
                () = sleep(POLL_INTERVAL) => {}
            }
        }
        for process in &mut self.processes {
            process.kill();
        }
    }

    fn check_process(&mut self, index: usize) -> CommandResult<()> {
        if let Some(end) = self.processes[index].try_wait() {
            self.healths[index] = None;
            self.handle_end(index, &end)?;
        }
        if self.processes[index].should_start() {
            self.start(index)?;
        }
        Ok(())
    }

    fn start(&mut self, index: usize) -> CommandResult<()> {
        let args = self.node_args(index)?;
        let process = &mut self.processes[index];
        process.start(&args).map_err(|error| {
            CommandError::new(
                Exit::InternalError,
                format!(
                    "{} cannot be started: {error}. Its log file is {}.",
                    process.name,
                    process.log_file().display()
                ),
            )
        })?;
        let id = process.process_id().unwrap_or_default();
        let event = format!("{} started as process {id}.", process.name);
        self.event(&event);
        Ok(())
    }

    /// The arguments of `archipel node` for one node.
    fn node_args(&mut self, index: usize) -> CommandResult<Vec<String>> {
        let name = self.processes[index].name.clone();
        let peers = (0..self.processes.len()).filter(|peer| *peer != index);
        let addresses: Vec<String> = peers.clone().map(|peer| self.address(peer)).collect();
        let peer_args: Vec<String> = peers
            .map(|peer| {
                let name = &self.processes[peer].name;
                let port = self.ports(peer).peer;
                format!("{name}={}/{port}", self.address(peer))
            })
            .collect();
        let ports = self.ports(index);
        let mut args = vec![
            format!("--name={name}"),
            format!("--port={}", ports.client),
            format!("--dir={}", self.folder.data_folder(&name).display()),
            format!("--cluster-token={}", self.folder.token()),
            format!("--system={}", self.folder.system()),
        ];
        args.extend(self.folder.replicas().map(|replicas| format!("--replicas={replicas}")));
        args.push(format!("--peer-port={}", ports.peer));
        if self.forwards_links {
            args.extend(self.route_args(index)?);
        }
        let protocol = self.folder.system().spec().native_protocol;
        if let (Some(port), Some(protocol)) = (ports.native, protocol) {
            args.push(format!("{}=127.0.0.1:{port}", protocol.option));
        }
        if !peer_args.is_empty() {
            args.push(format!("--peers={}", peer_args.join(",")));
        }
        if self.folder.is_initialized(&name) && self.is_empty(&name) {
            let event = format!(
                "{name} has lost its data. It joins again as a new member and gets the data from the others."
            );
            self.event(&event);
            self.folder.record_joining(&name, true)?;
        }
        if self.folder.is_joining(&name) {
            args.push(format!("--join={}", addresses.join(",")));
        }
        if let Some(certificates) = &self.certificates {
            args.extend(certificates.node_args(&name)?);
        }
        args.extend(self.node_options.iter().cloned());
        Ok(args)
    }

    /// The arguments with which a node connects to the others through this process.
    fn route_args(&self, index: usize) -> CommandResult<Vec<String>> {
        // Routes apply to the address that a node advertises. That address is set explicitly, because `--host` would
        // change it.
        let mut args = vec![format!("--peer-advertised=127.0.0.1:{}", self.ports(index).peer)];
        for peer in (0..self.processes.len()).filter(|peer| *peer != index) {
            let port = self.ports(peer).peer;
            let proxy = self.links.forward(index, peer, port).map_err(|error| {
                let message = format!("The port {port} of 127.0.0.1 cannot be forwarded: {error}.");
                CommandError::from_io_error(&error, message)
            })?;
            args.push(format!("--peer-route=127.0.0.1:{port}=127.0.0.1:{proxy}"));
        }
        Ok(args)
    }

    /// Reports that a process has ended, and decides whether it can be restarted.
    fn handle_end(&mut self, index: usize, end: &ProcessEnd) -> CommandResult<()> {
        let process = &self.processes[index];
        let name = process.name.clone();
        let error = end.error.clone().unwrap_or_default();
        let has_run = self.folder.is_initialized(&name);
        let could_not_start =
            [Exit::Usage, Exit::TemporaryFailure].iter().any(|exit| end.code == Some(*exit as i32));
        if could_not_start && !has_run {
            return Err(CommandError::usage(format!("{name} cannot start. {error}")));
        }
        if end.code == Some(Exit::Damaged as i32) {
            return self.repair(&name, &error);
        }
        if self.is_restarting_for_links(index) {
            self.processes[index].release();
            return Ok(());
        }
        if process.is_held() {
            self.event(&format!(
                "{name} (process {}) has stopped, and stays stopped.",
                end.process_id
            ));
            return Ok(());
        }
        let event = format!(
            "{name} (process {}) ended: {}. {error} It will be restarted in {:.1} s.",
            end.process_id,
            end.status,
            end.restart_delay.as_secs_f32()
        );
        self.event(&event.replace("  ", " "));
        Ok(())
    }

    /// Sets the damaged data aside, so that the node joins again as a new member and gets the data from the others.
    fn repair(&mut self, name: &str, message: &str) -> CommandResult<()> {
        if self.processes.len() == 1 {
            return Err(CommandError::new(
                Exit::Damaged,
                format!("{name} cannot start. {message}"),
            ));
        }
        let aside = self.folder.set_aside_data(name).map_err(|error| {
            CommandError::new(
                Exit::Damaged,
                format!("{message} The damaged data cannot be set aside either: {error}."),
            )
        })?;
        self.folder.record_initialized(name)?;
        self.check_data()?;
        let event = format!(
            "{message} `archipel up` does this now; the damaged data is in {}.",
            aside.display()
        );
        self.event(&event);
        Ok(())
    }

    /// Stores the new status of all nodes, and reports a new leader.
    fn update_health(&mut self, healths: Vec<Option<Health>>) -> CommandResult<()> {
        for (index, health) in healths.iter().enumerate() {
            let process = &self.processes[index];
            let process_id = process.process_id().map(u64::from);
            let Some(health) =
                health.as_ref().filter(|health| Some(health.process_id) == process_id)
            else {
                continue;
            };
            let name = process.name.clone();
            // All nodes are restored from the same backup, so only the first node's warning is shown.
            if index == 0 && !self.folder.is_initialized(&name) {
                let log = fs::read_to_string(process.log_file()).unwrap_or_default();
                if let Some(warning) = node::restore::warning_in_log(&log) {
                    self.event(warning);
                }
            }
            self.folder.record_initialized(&name)?;
            if health.is_voter && self.folder.is_joining(&name) {
                self.folder.record_joining(&name, false)?;
                let part = if self.folder.system().has_leader() { "voter" } else { "member" };
                self.event(&format!("{name} is a {part} again."));
            }
        }
        let leader = healths
            .iter()
            .zip(&self.processes)
            .filter_map(|(health, process)| Some((health.as_ref()?, process)))
            .filter(|(health, _)| health.role == "leader")
            .max_by_key(|(health, _)| health.term)
            .map(|(health, process)| (process.name.clone(), health.term));
        self.report_exclusions(&healths);
        self.healths = healths;
        if leader != self.leader {
            let event = match &leader {
                Some((name, term)) => format!("{name} is the leader in term {term}."),
                None => "There is no leader at the moment.".to_owned(),
            };
            self.event(&event);
            self.leader = leader;
        }
        Ok(())
    }

    /// Reports the nodes that have just found that they are excluded from the cluster.
    fn report_exclusions(&mut self, healths: &[Option<Health>]) {
        for (index, health) in healths.iter().enumerate() {
            let name = &self.processes[index].name;
            let problem = |health: &Option<Health>| health.as_ref()?.exclusion_problem(name);
            if let (None, Some(problem)) = (problem(&self.healths[index]), problem(health)) {
                let folder = self.folder.data_folder(name);
                self.event(&format!(
                    "{problem} To let it return as a new member, stop it with `archipel fault stop`, move {} away, and \
                     run `archipel fault restart`.",
                    folder.display()
                ));
            }
        }
    }

    fn rows(&self) -> Vec<NodeRow> {
        self.processes
            .iter()
            .zip(&self.healths)
            .enumerate()
            .map(|(index, (process, health))| NodeRow {
                name: process.name.clone(),
                address: self.address(index),
                process_id: process.process_id(),
                is_held: process.is_held(),
                is_paused: process.is_paused(),
                health: health.clone(),
            })
            .collect()
    }

    fn ports(&self, index: usize) -> ClusterPorts {
        let index = u16::try_from(index).expect("a cluster has five nodes at most");
        self.folder.ports().of_node(index)
    }

    pub(crate) fn address(&self, index: usize) -> String {
        format!("127.0.0.1:{}", self.ports(index).client)
    }

    /// True if the data folder of `name` contains no node.
    fn is_empty(&self, name: &str) -> bool {
        host_io::read_identity(&self.folder.data_folder(name))
            .is_ok_and(|identity| identity.is_none())
    }
}

/// Serves the controls for the page and for `archipel fault`.
fn start_controls(
    address: Option<SocketAddrV4>,
    folder: &ClusterFolder,
    links: &Arc<Links>,
    certificates: Option<&Certificates>,
) -> CommandResult<Controls> {
    let names = (1..=folder.nodes()).map(|number| format!("node{number}")).collect();
    let cluster_state =
        ClusterState::new(folder.system().name().to_owned(), names, Arc::clone(links));
    let ports = (0..folder.nodes()).map(|node| folder.ports().of_node(node).client).collect();
    let entry = certificates.map(|tls| tls.entry.clone()).unwrap_or_default();
    let address = address.unwrap_or(CONTROLS_ADDRESS);
    Controls::start(address, folder.path(), cluster_state, ports, entry).map_err(|error| {
        let message = format!("The fault injection API cannot be started at {address}: {error}.");
        CommandError::from_io_error(&error, message)
    })
}
