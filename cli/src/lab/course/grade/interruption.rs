//! Ctrl-C during grading: tells the teacher whether the work so far is kept.

use std::{
    io::{self, Write},
    process,
    sync::mpsc,
    thread,
};

use command::{exit::Exit, stop_signals::StopSignals};
use node_tester::language::Language;

/// From now on, a signal to stop ends the process with a message.
pub(super) fn explain_on_signal(can_resume: bool, language: Language) {
    let message = language.choose(if can_resume {
        [
            "Grading was interrupted. The finished checks are saved: run the same command to resume.",
            "Correction interrompue. Les vérifications terminées sont conservées : relancez la même commande pour \
             reprendre.",
        ]
    } else {
        [
            "Grading was interrupted, and will start over. To be able to resume, use --csv FILE.",
            "Correction interrompue : elle repartira de zéro. Pour pouvoir reprendre, utilisez --csv FICHIER.",
        ]
    });
    let (listening, wait) = mpsc::channel::<()>();
    thread::spawn(move || {
        command::block_on::<Exit>(async move {
            let mut signals = StopSignals::listen()?;
            drop(listening);
            let signal = signals.next().await;
            // The process must also end if its terminal or pipe is already closed.
            let _ = writeln!(io::stderr(), "\n{message}");
            process::exit(signal.exit_code())
        })
    });
    // Grading begins only once the thread listens.
    let _ = wait.recv();
}
