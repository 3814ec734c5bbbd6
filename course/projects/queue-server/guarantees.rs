//! Tests the queue under concurrency: each task gets a unique id and its own lease, and survives a crash.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, PoisonError},
    time::{Duration, Instant},
};

use super::{GAP, RETURN_S, expect, with_lease};
use crate::stage::{StageRun, Step, Tcp, quote};

const CLIENTS: usize = 12;
/// How many tasks each client puts, unless [`PUT_TIME`] runs out first.
const TASKS_PER_CLIENT: usize = 100;
const PUT_TIME: Duration = Duration::from_millis(700);
/// How many requests are pipelined. Pipelining keeps a server's threads busy, so that they interleave.
const BATCH: usize = 5;
const KILLS: usize = 3;

const LEASE: Duration = Duration::from_secs(2);
/// How late a lease may expire. A server may scan for expired leases only once a second, and the fair clock advances in
/// steps.
const LATENESS_MAX: Duration = Duration::from_millis(1400);
const EARLINESS_MAX: Duration = Duration::from_millis(300);
/// The lease for the test with two groups of tasks. The second group is taken [`OVERLAP`] before the first expires.
const LONG_LEASE: Duration = Duration::from_secs(4);
const OVERLAP: Duration = Duration::from_secs(1);
/// The size of each group. It is large enough that a random iteration order almost never visits all expired leases
/// first.
const GROUP: usize = 16;

/// The shortened text of each task, keyed by its id.
type Tasks = BTreeMap<usize, String>;

/// A task as the server has acknowledged or delivered it.
#[derive(PartialEq, Eq)]
struct Task {
    id: usize,
    /// Shortened, so that a story can quote it.
    text: String,
}

/// Runs `act` for all clients concurrently. They connect one by one beforehand, because some servers have a small
/// listen backlog.
fn with_clients<T: Send>(
    run: &StageRun<'_>,
    act: impl Fn(usize, &mut Tcp<'_>) -> Step<T> + Sync,
) -> Step<Vec<T>> {
    let clients = Mutex::new(connect(run, CLIENTS)?);
    run.in_parallel(CLIENTS, |index| {
        let client = clients.lock().unwrap_or_else(PoisonError::into_inner).pop();
        act(index, &mut client.expect("each thread has a client"))
    })
}

/// Connects `count` clients one by one, and checks that each gets an answer to `PING`.
pub(super) fn connect<'a>(run: &'a StageRun<'a>, count: usize) -> Step<Vec<Tcp<'a>>> {
    let connect = |others: usize| {
        let mut client = run.tcp(&format!("client {}", others + 1), 0)?;
        let blocked = text!(
            "{others} other clients are connected but idle, and they must not hold up the next client. Is the number \
             of threads or connections limited?",
            "{others} autres clients sont connectés mais inactifs : ils ne doivent pas bloquer le suivant. Le nombre \
             de threads ou de connexions est-il limité ?"
        );
        expect(&mut client, "PING", "PONG", &blocked)?;
        Ok(client)
    };
    run.quietly(|| (0..count).map(connect).collect())
}

/// Checks that each client gets its own answers, in the order of its requests.
pub(super) fn answers_stay_apart(run: &StageRun<'_>) -> Step {
    let mixed = text!(
        "{CLIENTS} clients send requests at once, and each must get its own answers, in the order of its requests. \
         Do the connections share a variable?",
        "{CLIENTS} clients envoient des requêtes en même temps, et chacun doit recevoir ses propres réponses, dans \
         l'ordre de ses requêtes. Les connexions partagent-elles une variable ?"
    );
    with_clients(run, |index, client| {
        let words = Vec::from_iter((0..50).map(|number| format!("{index}-{number}")));
        client.send(&format!("ECHO {}\n", words.join("\nECHO ")))?;
        words.iter().try_for_each(|word| super::expect_line(run, client, word, &mixed))
    })
    .map(drop)
}

/// Runs concurrent producers and then concurrent workers on a new server, and checks that each task is delivered once.
pub(super) fn each_task_is_delivered_once(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(3600)])?;
    let mut ada = run.tcp("Ada", 0)?;
    let mut tasks = Tasks::new();
    super::expect_empty_queue(run, &mut ada)?;

    let confirmed = with_clients(run, |index, client| {
        let began = Instant::now();
        let numbers = (0..TASKS_PER_CLIENT)
            .take_while(|number| *number < BATCH || began.elapsed() < PUT_TIME);
        numbers.map(|number| put(run, client, &format!("pizza {index}-{number}"))).collect()
    })?;
    add_confirmed(run, &mut tasks, confirmed)?;

    let count = tasks.len();
    let uncounted = text!(
        "Several clients have just sent these requests at once. Is every access to the tasks protected by the same \
         lock?",
        "Plusieurs clients viennent d'envoyer ces requêtes en même temps. Chaque accès aux tâches se fait-il sous \
         un même verrou ?"
    );
    expect(&mut ada, "STATS", &format!("waiting={count} taken=0 done=0"), &uncounted)?;
    take_all(run, &tasks, count)?;
    expect(&mut ada, "STATS", &format!("waiting=0 taken={count} done=0"), &uncounted)?;

    let done = count.min(20);
    run.say(text!(
        "{CLIENTS} clients each send DONE for the tasks 1 to {done}",
        "{CLIENTS} clients envoient chacun DONE pour les tâches 1 à {done}"
    ));
    with_clients(run, |_, client| {
        (1..=done).try_for_each(|id| client.expect_answer(&format!("DONE {id}"), "OK"))
    })?;
    expect(&mut ada, "STATS", &format!("waiting=0 taken={} done={done}", count - done), &uncounted)
}

/// Kills a new server several times while producers are running, and checks that no acknowledged task is lost.
pub(super) fn confirmed_tasks_survive(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(3600)])?;
    let mut tasks = Tasks::new();
    let mut ada = run.tcp("Ada", 0)?;
    // Make the file larger than a typical buffer, so that rewriting it would take a while.
    for _ in 0..8 {
        let Task { id, text } = run.briefly(|| put(run, &mut ada, &"pizza".repeat(3500)))?;
        tasks.insert(id, text);
    }

    for round in 1..=KILLS {
        let confirmed = with_clients(run, |index, client| {
            // Client 0 kills the server after a few puts. The other clients continue until their connections break.
            let numbers = 0..if index == 0 { 2 * BATCH } else { TASKS_PER_CLIENT };
            let puts =
                numbers.map(|number| put(run, client, &format!("pizza {round}-{index}-{number}")));
            if index > 0 {
                return Ok(puts.map_while(Result::ok).collect());
            }
            // Kill the server right after a confirmation, when a task is most likely to be lost.
            let confirmed = puts.collect::<Step<_>>()?;
            run.kill(&[0]);
            Ok(confirmed)
        })?;
        add_confirmed(run, &mut tasks, confirmed)?;

        run.restart(&[0])?;
        let stats = run.tcp("Ada", 0)?.ask("STATS")?;
        let waiting =
            stats.split([' ', '=']).nth(1).and_then(|count| count.parse().ok()).unwrap_or(0);
        let last = tasks.keys().next_back().copied().unwrap_or(0);
        let lost = text!(
            "Before it was killed, the server had answered `OK {last}`, but only {waiting} tasks are left. Append \
             each task to the file before you answer, inside the lock. If you rewrite the whole file, a crash can \
             destroy its contents.",
            "Avant d'être tué, le serveur avait répondu `OK {last}`, mais il ne reste que {waiting} tâches. Ajoutez \
             chaque tâche au fichier avant de répondre, sous le verrou. Un fichier en cours de réécriture se perd \
             dans une panne."
        );
        run.ensure(waiting >= last, lost)?;
    }

    // At each kill, each client may have left one task that was stored but not acknowledged.
    take_all(run, &tasks, tasks.len() + KILLS * CLIENTS)
}

fn put(run: &StageRun<'_>, client: &mut Tcp<'_>, task: &str) -> Step<Task> {
    let answer = client.ask(&format!("PUT {task}"))?;
    let task = quote(task.as_bytes());
    let id = answer.strip_prefix("OK ").and_then(|id| id.parse().ok());
    let failure = text!(
        "The answer to `PUT {task}` should be `OK` and an id.",
        "La réponse à `PUT {task}` devrait être `OK` suivi d'un identifiant."
    );
    let id = id.ok_or_else(|| run.fail(failure))?;
    Ok(Task { id, text: task })
}

/// Adds the acknowledged tasks of all clients to `tasks`, and fails if an id was assigned twice.
fn add_confirmed(run: &StageRun<'_>, tasks: &mut Tasks, confirmed: Vec<Vec<Task>>) -> Step {
    let count: usize = confirmed.iter().map(Vec::len).sum();
    run.say(text!(
        "{CLIENTS} clients have put {count} tasks at the same time",
        "{CLIENTS} clients ont déposé {count} tâches en même temps"
    ));
    for Task { id, text: task } in confirmed.into_iter().flatten() {
        if let Some(other) = tasks.insert(id, task.clone()) {
            return Err(run.fail(text!(
                "Two tasks have the same id: both `PUT {other}` and `PUT {task}` got `OK {id}`. Handle one request at \
                 a time, from choosing the id to building the answer: with threads, use one lock for all clients.",
                "Deux tâches ont le même identifiant : `PUT {other}` et `PUT {task}` ont reçu `OK {id}`. Traitez \
                 une requête à la fois, du choix de l'identifiant jusqu'à la réponse : avec des threads, utilisez \
                 un seul verrou pour tous les clients."
            )));
        }
    }
    Ok(())
}

/// Reads the answer to a `TAKE`.
fn receive_task(run: &StageRun<'_>, worker: &mut Tcp<'_>) -> Step<Option<Task>> {
    let answer = worker.line()?;
    let task = answer.strip_prefix("TASK ").and_then(|rest| rest.split_once(' '));
    let task = task
        .and_then(|(id, text)| Some(Task { id: id.parse().ok()?, text: quote(text.as_bytes()) }));
    let failure = text!(
        "The answer to `TAKE` should be `EMPTY`, or `TASK` with an id and a text.",
        "La réponse à `TAKE` devrait être `EMPTY`, ou `TASK` suivi d'un identifiant et d'un texte."
    );
    run.ensure(task.is_some() || answer == "EMPTY", failure)?;
    Ok(task)
}

/// Empties the queue with concurrent workers, and checks that each of `tasks` is delivered once and in order. Including
/// unacknowledged tasks, the queue holds at most `count_max`.
fn take_all(run: &StageRun<'_>, tasks: &Tasks, count_max: usize) -> Step {
    run.say(text!(
        "{CLIENTS} workers take tasks at the same time, until none is left",
        "{CLIENTS} workers prennent des tâches en même temps, jusqu'à la dernière"
    ));
    let deliveries = with_clients(run, |_, worker| {
        let mut answers = Vec::new();
        while answers.last() != Some(&None) && answers.len() <= count_max {
            worker.send(&"TAKE\n".repeat(BATCH))?;
            for _ in 0..BATCH {
                answers.push(receive_task(run, worker)?);
            }
        }
        Ok(Vec::from_iter(answers.into_iter().flatten()))
    })?;

    let mut delivered = Tasks::new();
    for Task { id, text: task } in deliveries.iter().flatten() {
        let twice = text!(
            "Task {id} was delivered twice. Finding a waiting task and marking it as taken must be one atomic step: \
             with threads, do both inside one lock that all clients share.",
            "La tâche {id} a été distribuée deux fois. Trouver une tâche en attente et la marquer comme prise doit \
             se faire d'un seul coup : avec des threads, sous un verrou commun à tous les clients."
        );
        run.ensure(delivered.insert(*id, task.clone()).is_none(), twice)?;
    }

    if let Some((id, task)) = tasks.iter().find(|(id, task)| delivered.get(id) != Some(task)) {
        let found = delivered
            .get(id)
            .map_or_else(|| "EMPTY".to_owned(), |text| format!("TASK {id} {text}"));
        return Err(run.fail(text!(
            "`PUT {task}` got `OK {id}`, but in place of that task the workers got `{found}`. Choosing the id, storing \
             the task and writing the file (if you have one) must be one atomic step, so that no other request comes \
             in between.",
            "`PUT {task}` a reçu `OK {id}`, mais à la place de cette tâche les workers ont reçu `{found}`. \
             Choisissez l'identifiant, stockez la tâche et écrivez l'éventuel fichier d'un seul coup, sans qu'une \
             autre requête s'intercale."
        )));
    }

    // The order between different workers is unknown, so compare only each worker's own deliveries.
    let mut pairs =
        deliveries.iter().flat_map(|own| own.windows(2)).map(|pair| (pair[0].id, pair[1].id));
    let Some((newer, older)) = pairs.find(|(first, second)| first > second) else { return Ok(()) };
    Err(run.fail(text!(
        "A worker got task {newer} before task {older}. `TAKE` must deliver the oldest waiting task, which has the \
         numerically smallest id.",
        "Un worker a reçu la tâche {newer} avant la tâche {older}. `TAKE` doit distribuer la plus ancienne tâche en \
         attente, dont l'identifiant est le plus petit nombre."
    )))
}

/// The earliest and the latest time at which a lease may have begun. Early expiry is measured from the request, and
/// late expiry from the answer, so that a slow machine cannot cause a false failure.
struct Lease {
    asked_at: Instant,
    /// When the answer arrived, on the fair clock.
    answered_at: Duration,
}

/// Takes tasks at different times without finishing them, and checks that each lease expires on its own schedule.
pub(super) fn each_task_has_its_own_lease(run: &StageRun<'_>) -> Step {
    run.start(&[with_lease(LEASE.as_secs())])?;
    run.say(text!(
        "LEASE=2, and Bo takes a new task every now and then, but finishes none",
        "LEASE=2, et Bo prend une nouvelle tâche de temps en temps, sans en finir aucune"
    ));
    let mut ada = run.tcp("Ada", 0)?;
    let mut bo = run.tcp("Bo", 0)?;
    let mut leases = BTreeMap::<usize, Lease>::new();
    let mut returned = BTreeSet::new();
    let mut count = 0;

    while returned.len() < 3 {
        count += 1;
        run.quietly(|| bo.expect_answer(&format!("PUT pizza {count}"), &format!("OK {count}")))?;
        // Let the task wait, which exposes programs that start the lease at `PUT` instead of `TAKE`.
        run.sleep(3 * GAP);
        for _ in 0..=count {
            let asked_at = Instant::now();
            let now = run.fair_time();
            let task = run.quietly(|| {
                bo.send("TAKE\n")?;
                receive_task(run, &mut bo)
            })?;
            let Some(Task { id, .. }) = task else {
                require_none_overdue(run, &leases, count, now)?;
                break;
            };
            run.say(text!("Bo takes task {id}", "Bo prend la tâche {id}"));
            let Some(old) = leases.insert(id, Lease { asked_at, answered_at: run.fair_time() })
            else {
                continue;
            };

            let seconds = old.asked_at.elapsed().as_secs_f64();
            let early = text!(
                "Task {id} was delivered again after {seconds:.1} seconds, although LEASE is 2. Each task needs a \
                 deadline of its own, which counts from the `TAKE` that has delivered it.",
                "La tâche {id} a été redistribuée après {seconds:.1} secondes, alors que LEASE vaut 2. Chaque tâche \
                 a sa propre échéance, comptée à partir du `TAKE` qui l'a distribuée."
            );
            run.ensure(old.asked_at.elapsed() + EARLINESS_MAX >= LEASE, early)?;
            returned.insert(id);
        }
    }
    expired_tasks_are_waiting(run, &mut ada, count)
}

/// Checks that `EMPTY` was a valid answer at the fair time `now`: each of the `count` tasks must still be leased.
fn require_none_overdue(
    run: &StageRun<'_>,
    leases: &BTreeMap<usize, Lease>,
    count: usize,
    now: Duration,
) -> Step {
    let is_due = |id: &usize| {
        leases.get(id).is_none_or(|lease| lease.answered_at + LEASE + LATENESS_MAX < now)
    };
    let Some(id) = (1..=count).find(is_due) else { return Ok(()) };
    Err(run.fail(text!(
        "`TAKE` got `EMPTY`, although nobody has taken task {id} in the last 3 seconds, and LEASE is 2. Each task \
         needs a deadline of its own, which other requests must not postpone.",
        "`TAKE` a reçu `EMPTY`, alors que personne n'a pris la tâche {id} depuis 3 secondes, et que LEASE vaut 2. \
         Chaque tâche a sa propre échéance, que les autres requêtes ne déplacent pas."
    )))
}

/// Checks that expired tasks count as waiting again. The queue must hold `count` tasks, all of them taken.
fn expired_tasks_are_waiting(run: &StageRun<'_>, ada: &mut Tcp<'_>, count: usize) -> Step {
    let idle = text!(
        "Ada has been idle for a few seconds. A connection must stay open until its client leaves.",
        "Ada n'a rien envoyé pendant quelques secondes. Une connexion doit rester ouverte jusqu'au départ de son \
         client."
    );
    expect(ada, "PING", "PONG", &idle)?;

    ada.expect_answer("PUT marinara", &format!("OK {}", count + 1))?;
    let stats = format!("waiting={} taken=0 done=0", count + 1);
    let uncounted = text!(
        "All leases have expired, so `STATS` should answer `{stats}`. A task is waiting again when its lease ends, \
         even if no `TAKE` has come since.",
        "Tous les baux ont expiré : `STATS` devrait donc répondre `{stats}`. Une tâche est de nouveau en attente dès \
         la fin de son bail, même si aucun `TAKE` n'est arrivé depuis."
    );
    run.wait_until(RETURN_S, uncounted, || Ok(ada.ask("STATS")? == stats))?;

    let late = text!(
        "`DONE` must mark a task as done whatever its state, even after its lease has expired.",
        "`DONE` doit marquer une tâche comme finie quel que soit son état, même après l'expiration de son bail."
    );
    expect(ada, "DONE 1", "OK", &late)?;
    expect(ada, "STATS", &format!("waiting={count} taken=0 done=1"), &late)?;

    let order = text!(
        "Task 1 is done, and `TAKE` must deliver the oldest waiting task. A task whose lease has expired keeps its \
         place in the queue.",
        "La tâche 1 est finie, et `TAKE` distribue la plus ancienne tâche en attente. Celle dont le bail a expiré \
         garde sa place."
    );
    expect(ada, "TAKE", "TASK 2 pizza 2", &order)
}

/// Checks that the server finds all expired leases among live leases. The check sends `STATS` only once, because
/// polling would give a faulty scan many chances.
pub(super) fn live_leases_hide_no_expired_ones(run: &StageRun<'_>) -> Step {
    // Fail only after a second miscount, because a busy machine may have started the server's timers late.
    if count_taken_among_mixed_leases(run)? <= GROUP {
        return Ok(());
    }
    let taken = count_taken_among_mixed_leases(run)?;
    let failure = text!(
        "`STATS` says `taken={taken}`, but all leases except the last {GROUP} ended more than a second ago. Each task \
         has a deadline of its own, after which it must count as waiting, even if no `TAKE` has come since. Does your \
         search for expired leases stop before it has seen them all?",
        "`STATS` indique `taken={taken}`, mais tous les baux sauf les {GROUP} derniers ont expiré depuis plus d'une \
         seconde. Chaque tâche a sa propre échéance, puis repasse en attente, même si aucun `TAKE` n'est arrivé \
         depuis. Votre recherche des baux expirés s'arrête-t-elle avant de les avoir tous vus ?"
    );
    run.ensure(taken <= GROUP, failure)
}

/// Returns how many tasks `STATS` reports as taken after one group's leases have expired, while a later group's leases
/// may still be live.
fn count_taken_among_mixed_leases(run: &StageRun<'_>) -> Step<usize> {
    run.start(&[with_lease(LONG_LEASE.as_secs())])?;
    let seconds = LONG_LEASE.as_secs();
    let count = 2 * GROUP;
    run.say(text!(
        "LEASE={seconds}, and Bo puts {count} tasks",
        "LEASE={seconds}, et Bo dépose {count} tâches"
    ));
    let mut bo = run.tcp("Bo", 0)?;
    for number in 1..=count {
        run.briefly(|| put(run, &mut bo, &format!("pizza {number}")))?;
    }

    // Take task 1 early, so that it expires and is taken again with the later group. The live leases then include both
    // the smallest and the largest id.
    bo.expect_answer("TAKE", "TASK 1 pizza 1")?;
    run.sleep(OVERLAP + GAP);
    take_group(run)?;
    let taken_at = Instant::now();
    run.sleep(LONG_LEASE.saturating_sub(OVERLAP));
    take_group(run)?;
    run.sleep(LONG_LEASE.saturating_sub(taken_at.elapsed()));
    run.let_run(LATENESS_MAX)?;

    let stats = run.tcp("Ada", 0)?.ask("STATS")?;
    let taken = stats.split(' ').find_map(|field| field.strip_prefix("taken=")?.parse().ok());
    taken.ok_or_else(|| {
        run.fail(text!(
            "The answer to `STATS` should have the form `waiting=1 taken=2 done=3`.",
            "La réponse à `STATS` devrait être de la forme `waiting=1 taken=2 done=3`."
        ))
    })
}

fn take_group(run: &StageRun<'_>) -> Step {
    let answers = run.briefly(|| {
        let mut worker = run.tcp("Cy", 0)?;
        worker.send(&"TAKE\n".repeat(GROUP))?;
        (0..GROUP).map(|_| receive_task(run, &mut worker)).collect::<Step<Vec<_>>>()
    })?;
    let ids: Vec<_> = answers.iter().flatten().map(|task| task.id.to_string()).collect();
    let ids = ids.join(", ");
    run.say(text!("Cy takes the tasks {ids}", "Cy prend les tâches {ids}"));
    Ok(())
}
