//! Every call to redb goes through [`catch_panics`]. redb trusts what it reads, so it may panic on a damaged page. That
//! is an error of the storage, not of the program.

use std::{
    cell::Cell,
    ops::{Deref, DerefMut},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use kernel::FatalError;

use crate::{DatabaseFile, EARLIER_ERROR};

thread_local! {
    static CATCHES_PANICS: Cell<bool> = const { Cell::new(false) };
}

/// True while this thread is inside redb. A panic there is caught and becomes a [`FatalError`], so a panic hook need
/// not report it.
#[must_use]
pub fn catches_panics() -> bool {
    CATCHES_PANICS.get()
}

/// Runs an operation of redb and turns a panic into [`FatalError::Corrupt`]. Every error is also reported to `file`,
/// because the caller may be a reader that cannot stop the node. After an error, redb refuses all further operations.
/// They fail with the first error, which tells the operator what is wrong.
pub(crate) fn catch_panics<T>(
    file: &impl DatabaseFile,
    operation: impl FnOnce() -> Result<T, FatalError>,
) -> Result<T, FatalError> {
    let was_catching = CATCHES_PANICS.replace(true);
    // After a panic the database is only dropped, and that is guarded as well.
    let outcome = catch_unwind(AssertUnwindSafe(operation));
    CATCHES_PANICS.set(was_catching);
    let corrupt = |_| Err(FatalError::Corrupt(format!("{file:?} is too damaged to be read")));
    outcome.unwrap_or_else(corrupt).map_err(|error| {
        let is_consequence = matches!(&error, FatalError::Storage(what) if what == EARLIER_ERROR);
        if let Some(first) = is_consequence.then(|| file.first_error()).flatten() {
            return first;
        }
        file.report_error(&error);
        error
    })
}

/// Wraps a redb value that may panic when it is dropped.
pub(crate) struct Guarded<T, P: DatabaseFile> {
    value: Option<T>,
    file: Arc<P>,
}

impl<T, P: DatabaseFile> Guarded<T, P> {
    pub(crate) fn new(value: T, file: &Arc<P>) -> Self {
        Self { value: Some(value), file: Arc::clone(file) }
    }

    pub(crate) fn into_inner(mut self) -> T {
        self.value.take().expect("the value is present until it is dropped")
    }
}

impl<T, P: DatabaseFile> Deref for Guarded<T, P> {
    type Target = T;

    fn deref(&self) -> &T {
        self.value.as_ref().expect("the value is present until it is dropped")
    }
}

impl<T, P: DatabaseFile> DerefMut for Guarded<T, P> {
    fn deref_mut(&mut self) -> &mut T {
        self.value.as_mut().expect("the value is present until it is dropped")
    }
}

impl<T, P: DatabaseFile> Drop for Guarded<T, P> {
    fn drop(&mut self) {
        let value = self.value.take();
        // `catch_panics` reports any error to the file, and a drop has no caller to return it to.
        let _ = catch_panics(&*self.file, || {
            drop(value);
            Ok(())
        });
    }
}
