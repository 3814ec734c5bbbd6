//! [`FaultInjector`]: the faults that users of the page inject, immediately or during the next checkout.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
};

use api::controls::DemoFaults;

use super::ShopDemo;

/// How many of the last faults the page shows.
const LOG_MAX: usize = 8;

/// The injected faults, and the next one.
#[derive(Debug, Default)]
pub(super) struct FaultInjector(Mutex<FaultState>);

#[derive(Debug, Default)]
struct FaultState {
    /// The fault to inject after the bank has carried out the next payment.
    next: Option<InjectedFault>,
    /// True if requests do not reach the bank.
    is_cut: bool,
    log: VecDeque<String>,
}

/// A fault between a payment and its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InjectedFault {
    LoseResponse,
    CutConnection,
    KillBank,
    KillShop,
}

impl InjectedFault {
    const ALL: [Self; 4] =
        [Self::LoseResponse, Self::CutConnection, Self::KillBank, Self::KillShop];

    const fn name(self) -> &'static str {
        match self {
            Self::LoseResponse => "lose-answer",
            Self::CutConnection => "cut-line",
            Self::KillBank => "kill-bank",
            Self::KillShop => "kill-shop",
        }
    }
}

impl FaultInjector {
    fn state(&self) -> MutexGuard<'_, FaultState> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn log(&self, message: String) {
        let mut state = self.state();
        state.log.push_front(message);
        state.log.truncate(LOG_MAX);
    }

    /// True if requests do not reach the bank.
    pub(super) fn is_cut(&self) -> bool {
        self.state().is_cut
    }

    /// Returns the state for the page.
    pub(super) fn report(&self) -> DemoFaults {
        let state = self.state();
        let next = state.next.map(|fault| fault.name().into());
        DemoFaults { next, cut: state.is_cut, told: state.log.clone().into() }
    }
}

impl ShopDemo {
    /// Handles a button of the page. Returns false if there is no such button.
    pub(super) async fn inject_fault(&self, name: &str) -> bool {
        if let Some(fault) = InjectedFault::ALL.into_iter().find(|fault| fault.name() == name) {
            let mut state = self.fault_injector.state();
            // Choosing the same fault again cancels it.
            state.next = if state.next == Some(fault) { None } else { Some(fault) };
            return true;
        }
        let message = match name {
            "kill-shop-leader" => self.shop.kill(false).await,
            "kill-bank-leader" => self.bank.kill(false).await,
            "kill-whole-bank" => self.bank.kill(true).await,
            "cut" => {
                let mut state = self.fault_injector.state();
                state.is_cut = !state.is_cut;
                let condition = if state.is_cut { "cut" } else { "restored" };
                format!("The connection to the bank is {condition}.")
            }
            _ => return false,
        };
        self.fault_injector.log(message);
        true
    }

    /// Injects the planned fault, if there is one, after a payment and before its response. Returns false if the
    /// response is lost.
    pub(super) async fn response_gets_through(&self) -> bool {
        let next = self.fault_injector.state().next.take();
        let message = match next {
            None => return true,
            Some(InjectedFault::LoseResponse) => "The response to a payment was lost.".to_owned(),
            Some(InjectedFault::CutConnection) => {
                self.fault_injector.state().is_cut = true;
                "The connection to the bank was cut.".to_owned()
            }
            Some(InjectedFault::KillBank) => self.bank.kill(false).await,
            Some(InjectedFault::KillShop) => self.shop.kill(false).await,
        };
        self.fault_injector.log(format!("During a checkout: {message}"));
        next == Some(InjectedFault::KillShop)
    }
}
