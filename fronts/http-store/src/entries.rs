//! `GET /entries` and `GET /entry`: keys of all types with their sizes, and parts of their values, for people who look
//! into the store.

use bytes::Bytes;
use front::{
    Front,
    access::{Access, AuthenticatedUser},
    api_request::ApiRequest,
    error::ApiError,
    response::ApiResponse,
};
use kernel::{ClusterTime, FatalError, ReadView};
use serde_json::{Map, Value, json};
use store::{DATABASES, ListedKey, ReadConditions, Reply, ReplyLimits, RespItem, glob};

use super::{
    ReplicatedStore, may_count_keys,
    part::{self, Cursor},
    read::{consistency, missing_key, read_blocking, read_view, refusal_error},
};

/// The most keys or items on a page.
pub(super) const PAGE_MAX: u64 = 1000;
const PAGE: u64 = 100;

/// About how many keys are compared with the pattern for one page.
const KEYS_SEARCHED_MAX: usize = 20_000;

/// How many bytes are read for a page, at most. Of long items only the beginning is returned.
const READ_BYTES_MAX: usize = 8 << 20;

/// `GET /entries`: the keys that the caller may read, in the order of their hashes.
pub(super) async fn list(
    front: &Front,
    request: &ApiRequest,
    caller: Option<AuthenticatedUser>,
) -> Result<ApiResponse, ApiError> {
    let pattern = Bytes::copy_from_slice(request.query.get("pattern").unwrap_or("*").as_bytes());
    let kind = request.query.get("type").map(str::to_owned);
    let after = request.query.number("after", u64::MAX)?.unwrap_or(0);
    let (limit, database) = (limit(request)?, database(request)?);
    let system = front.system::<ReplicatedStore>();
    let (users, now) = (system.users.clone(), system.service.cluster_time());
    let consistency = consistency(front, request, caller.as_ref())?;
    let view = read_view(front, request, consistency).await?;
    let counts_all = (users.as_ref().zip(caller.as_ref()))
        .is_none_or(|(users, caller)| may_count_keys(users, &caller.user));
    let (mut page, databases) = read_blocking(move || {
        let may_read = |key: &Bytes| match (&users, &caller) {
            (Some(users), Some(caller)) => {
                users.is_allowed(&caller.user, Access::Read, std::slice::from_ref(key))
            }
            _ => true,
        };
        let has_type = |listed: &ListedKey| kind.as_ref().is_none_or(|kind| kind == listed.kind);
        let is_wanted = |listed: &ListedKey| {
            has_type(listed) && glob::matches(&pattern, &listed.key) && may_read(&listed.key)
        };
        let page =
            store::list_keys(&view, (database, after), (limit, KEYS_SEARCHED_MAX), now, is_wanted)?;
        Ok((page, store::store_info(&view)?.keys))
    })
    .await?;
    // The store reads several keys at a time, so it can have found too many.
    if let Some(next) = page.keys.get(limit) {
        page.next = Some(store::scan_position(&next.key));
        page.keys.truncate(limit);
    }
    let keys: Vec<Value> = page.keys.iter().map(key_json).collect();
    // Positions can be too large for exact JSON numbers, so they are texts.
    let after = page.next.map(|next| next.to_string());
    let total = if counts_all { page.total } else { keys.len() as u64 };
    let mut body = json!({ "keys": keys, "after": after, "total": total, "countsAll": counts_all });
    if counts_all {
        body["databases"] = databases.into();
    }
    Ok(ApiResponse::ok(&body))
}

/// `GET /entry`: a part of the value of any type.
pub(super) async fn get(
    front: &Front,
    request: &ApiRequest,
    caller: Option<AuthenticatedUser>,
) -> Result<ApiResponse, ApiError> {
    let key = request.key()?;
    let after = Cursor::parse(request.query.get("after"))?;
    let (limit, database) = (limit(request)?, database(request)?);
    let now = front.system::<ReplicatedStore>().service.cluster_time();
    let consistency = consistency(front, request, caller.as_ref())?;
    let view = read_view(front, request, consistency).await?;
    let (name, start) = (key.clone(), after.clone());
    let found = read_blocking(move || {
        let (_, revision) = store::key_status(&view, database, &name)?;
        Ok((read_part(&view, (database, &name), &start, limit, now)?, revision))
    })
    .await?;
    let (Some((listed, reply)), revision) = found else {
        return Err(missing_key(&String::from_utf8_lossy(&key)));
    };
    if let RespItem::Error(text) = RespItem::next(&mut &reply[..]) {
        return Err(refusal_error(text));
    }
    let (items, next) = part::items(&listed, &after, &reply);
    let mut body = key_json(&listed);
    body["revision"] = revision.into();
    body["items"] = items.into();
    body["after"] = next.into();
    Ok(ApiResponse::ok(&body))
}

/// The key and the reply to the command that reads a part of its value; `None` if there is no such key.
fn read_part(
    view: &ReadView,
    (database, key): (u8, &Bytes),
    after: &Cursor,
    limit: usize,
    now: ClusterTime,
) -> Result<Option<(ListedKey, Bytes)>, FatalError> {
    let Some(listed) = store::find_key(view, database, key, now)? else {
        return Ok(None);
    };
    let mut count = limit;
    loop {
        let args = part::command(&listed, after, count);
        let limits =
            ReplyLimits { stop_after_bytes: usize::MAX, reply_bytes_max: Some(READ_BYTES_MAX) };
        let mut reply = Reply::default();
        let conditions = ReadConditions { seed: 0, cluster_time: now };
        store::run_read_only_within(view, database, &[args], conditions, (&mut reply, limits))?;
        // Long items leave room for few of them.
        if reply.bytes.starts_with(b"-OOM") && count > 1 {
            count = (count / 8).max(1);
            continue;
        }
        return Ok(Some((listed, reply.bytes.into())));
    }
}

/// The database that the request names.
pub(super) fn database(request: &ApiRequest) -> Result<u8, ApiError> {
    let number = request.query.number("database", u64::from(DATABASES) - 1)?.unwrap_or(0);
    Ok(u8::try_from(number).expect("there are few databases"))
}

fn limit(request: &ApiRequest) -> Result<usize, ApiError> {
    let limit = request.query.number("limit", PAGE_MAX)?.unwrap_or(PAGE).max(1);
    Ok(usize::try_from(limit).expect("the limit of a page is small"))
}

fn key_json(listed: &ListedKey) -> Value {
    let mut object = Map::new();
    part::insert_bytes(&mut object, "key", &listed.key, usize::MAX);
    object.insert("type".to_owned(), listed.kind.into());
    object.insert("length".to_owned(), listed.length.into());
    object.insert("expiresInMs".to_owned(), listed.expires_in_ms.into());
    object.into()
}
