//! The producer and the workers that run beside a learner's queue. Their programs are in
//! `course/folder/clients/`, and with Compose the learner gets a copy to read and change.

use labs::System;
use node_tester::language::CodeLanguage;
use process_runner::Toolchain;

macro_rules! programs {
    ($($name:literal),*) => {
        [$((concat!("clients/", $name), include_str!(concat!("../clients/", $name)))),*]
    };
}

/// The toolchain for a queue's clients. A queue in Go gets the Python clients.
const fn of_clients(queue: &Toolchain) -> &Toolchain {
    Toolchain::of(queue.language.in_book())
}

/// The paths and texts of the programs, with comments in both languages.
pub(crate) const fn programs(code: CodeLanguage) -> [(&'static str, &'static str); 3] {
    match code {
        CodeLanguage::TypeScript => programs!("client.ts", "producer.ts", "worker.ts"),
        _ => programs!("client.py", "producer.py", "worker.py"),
    }
}

/// The programs and their Dockerfile, with comments in both languages.
pub(crate) fn files(queue: &Toolchain, image: Option<&str>) -> Vec<(&'static str, String)> {
    let toolchain = of_clients(queue);
    let base_image = match image {
        Some(image) if toolchain.language == queue.language => image,
        _ => toolchain.image,
    };
    let dockerfile = format!(
        "#en: The image of the producer and the workers.
#fr: L'image du producteur et des workers.

FROM {base_image}
COPY --chown=65532:65532 . /app
USER 65532:65532
WORKDIR /app
"
    );
    let programs =
        programs(toolchain.language).into_iter().map(|(name, text)| (name, text.to_owned()));
    programs.chain([("clients/Dockerfile", dockerfile)]).collect()
}

/// The block of the Compose file that the producer's and the workers' services share.
pub(crate) const SHARED_SETTINGS: &str = "\
#en: The producer and the workers. They start when the queue is ready.
#fr: Le producteur et les workers. Ils démarrent quand la file est prête.
x-client: &client
  build: clients
  init: true
  depends_on: { n0: { condition: service_healthy } }

";

/// The Compose services of the producer and the workers.
pub(crate) fn services(queue: &Toolchain, system: &System) -> String {
    let toolchain = of_clients(queue);
    let command = toolchain.command;
    let extension = toolchain.language.extension();
    let service = |(name, program)| {
        format!(
            r#"  {name}:
    <<: *client
    command: [{command}, {program}.{extension}]
    environment: {{ QUEUE: "n0:3000", NAME: {name} }}

"#
        )
    };
    system.clients().map(service).collect()
}
