//! The routes for backups, which the nodes of all systems have.

use std::{sync::Arc, time::Duration};

use api::node::{BackupPartQuery, BackupQuery, BegunBackup, Empty};

use crate::{
    access,
    api_request::ApiRequest,
    error::ApiError,
    node_server::CommonServer,
    response::ApiResponse,
    route::{self, BodySpec, ResponseSpec, Route, RouteMethod},
    system::BoxFuture,
};

/// How much longer than other requests a part may take: a leaderless store may wait for replicas twice.
const PART_WAIT: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    Begin,
    ReadPart,
    Renew,
    End,
    Record,
}

impl route::Action<Arc<CommonServer>> for Action {
    fn respond<'a>(
        &'static self,
        server: &'a Arc<CommonServer>,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<ApiResponse, ApiError>> {
        Box::pin(async move {
            access::require_existing_root(server, "backup").await?;
            match self {
                Self::Begin => super::begin(server, request).await,
                Self::ReadPart => super::read_part(server, request).await,
                Self::Renew => super::renew(server, request).await,
                Self::End => Ok(super::end(server, request)),
                Self::Record => {
                    server.last_backup.record().await;
                    Ok(ApiResponse::ok(&Empty {}))
                }
            }
        })
    }

    fn wait_time(&self, _: &ApiRequest) -> Result<Duration, ApiError> {
        Ok(if matches!(self, Self::ReadPart | Self::Renew) { PART_WAIT } else { Duration::ZERO })
    }

    fn requires_root(&self) -> bool {
        true
    }

    fn depends_on_format(&self) -> bool {
        false
    }

    fn has_session(&self) -> bool {
        false
    }
}

/// The routes for backups.
pub(crate) const ROUTES: &[Route] = &[
    Route::new(
        RouteMethod::Put,
        "/backups/{name}",
        &Action::Begin,
        "Begin a backup, as `archipel backup` does",
    )
    .query::<BackupQuery>()
    .returns::<BegunBackup>(),
    Route::get(
        "/backups/{name}",
        &Action::ReadPart,
        "Read a part of a backup; an empty part marks the end",
    )
    .query::<BackupPartQuery>()
    .responses(&[ResponseSpec::new(200, BodySpec::Bytes)])
    .refusals(&[404]),
    Route::new(RouteMethod::Post, "/backups/{name}", &Action::Renew, "Renew the lease of a backup")
        .returns::<Empty>()
        .refusals(&[404]),
    Route::new(RouteMethod::Delete, "/backups/{name}", &Action::End, "End a backup")
        .returns::<Empty>(),
    Route::new(
        RouteMethod::Post,
        "/last-backup",
        &Action::Record,
        "Record that a backup was stored, which updates the last-backup metric",
    )
    .returns::<Empty>(),
];
