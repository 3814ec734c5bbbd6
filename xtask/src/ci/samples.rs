//! The long tests of the quick level, by function name. They run with the program that `cargo test` has built. A test
//! belongs here if it covers a lot for its running time: the whole level must fit in half an hour on two cores.

use std::{path::Path, process::Command};

use crate::{
    cores, debian, foreign,
    nextest::{self, Tests},
    scripts,
};

pub(super) const LABS: &[&str] = &[
    // Each lab has these two tests. The TypeScript solution runs only a sample of the check.
    "only_the_solution_passes_in_python",
    "only_the_solution_passes_in_typescript",
    // A project, beginning with its starter
    "only_the_unchanged_starter_fails_without_a_story_and_hints_and_progress_follow_the_stages",
    // Mutation testing
    "a_sample_of_mutants_is_rejected",
    // Right and wrong solutions of Maelstrom's workloads, and the virtual time in which all programs run
    "each_solution_passes_under_all_faults",
    "wrong_logs_are_caught",
    "wrong_list_transactions_are_caught",
    "wrong_register_transactions_are_caught",
    "every_way_of_waiting_in_python_uses_virtual_time",
    // The advice that a learner gets after a small mistake
    "slips_in_python_get_their_advice",
    "slips_in_typescript_get_their_advice",
    "a_compiler_error_and_a_panic_show_the_learners_line",
    "node_inspect_stops_before_the_turn_that_broke_the_rule_and_an_edit_is_noticed",
    // Teachers' labs and grading
    "a_folder_of_submissions_is_graded",
    "verifying_a_lab_folder_checks_the_solution_and_the_starter_and_the_mistakes",
    "a_teachers_variant_is_created_and_checked_by_path_and_its_progress_is_tracked_separately",
    "a_score_counts_the_scenes_that_the_starter_fails_including_those_after_a_crash",
    "every_submission_of_an_export_gets_a_row",
    "the_command_for_a_teachers_lab_works_in_the_students_folder_on_any_machine",
    "a_failure_under_secret_seeds_is_reproduced_by_its_command",
    "a_program_that_needs_what_this_machine_lacks_gets_a_note_and_no_score",
    "an_unpacked_export_of_gradescope_fills_in_the_gradebook_of_canvas",
    // The limits of a learner's program and of the machine
    "a_node_that_is_killed_or_finds_the_disk_full_gets_no_verdict_and_no_score",
    "a_low_open_file_limit_is_raised_if_possible_and_otherwise_respected_or_reported",
    "a_program_that_writes_for_ever_is_ended_and_harms_no_other",
    "an_endless_loop_is_a_hang_and_python_shows_where",
    // Stories, advice and replays
    "a_failure_is_explained_and_its_command_reproduces_it",
    "typical_mistakes_get_their_own_advice",
    "a_seed_always_gives_the_same_story_and_the_printed_command_reproduces_the_shrunk_run",
    "pdb_stops_before_the_turn_that_broke_the_rule_and_an_edit_is_noticed",
    "the_editor_configuration_runs_the_replay_and_does_not_overwrite_an_existing_one",
    "a_trace_ends_at_the_failure_and_fits_its_width",
    "the_lab_list_and_the_hints_refer_to_the_rule_that_was_broken",
    "a_failed_scene_gets_a_story_and_a_command_that_reproduces_it",
    // The other commands around a lab
    "a_starter_fails_the_scene_that_its_comment_names_and_a_solution_counts_as_progress",
    "the_commands_work_in_one_folder_in_any_order",
    "the_keyboard_shortcuts_of_watch_mode_work_and_the_terminal_is_restored_afterwards",
    "a_watched_folder_is_checked_again_when_it_is_saved",
    "the_short_starter_of_a_session_continues_the_short_program_of_the_session_before",
    "a_program_is_carried_over_on_request_and_no_work_is_replaced",
    "options_are_accepted_in_all_forms_that_maelstrom_accepts",
    "three_nodes_of_raft_survive_the_loss_of_one_and_keep_their_data_when_all_are_killed",
    "printed_commands_work_as_they_are_pasted",
];

pub(super) const FAULTS: &[&str] = &[
    // Kills under load: the key/value store, the queue, the Redis-compatible store, the chat, the shop and its bank,
    // the leaderless store, and the hash table's peers.
    "no_acknowledged_write_is_lost_and_no_read_is_stale_after_kills",
    "nothing_is_lost_or_held_twice_while_leaders_die",
    "celery_does_all_tasks_while_the_leader_is_killed",
    "every_user_sees_every_message_once_and_in_one_order_while_nodes_are_killed",
    "nobody_is_charged_twice_while_nodes_are_killed",
    "no_acknowledged_item_is_lost_from_a_cart_after_kills",
    "a_fetch_continues_when_a_peer_dies",
    // What all systems on Raft share: partitions, damaged files, snapshots and changes of members.
    "the_majority_keeps_serving_while_the_minority_refuses_requests_and_later_catches_up",
    "a_torn_write_at_the_end_is_cut_off_and_nothing_is_lost",
    "a_damaged_node_comes_back_as_a_new_member_and_nothing_is_lost",
    "a_node_that_lagged_far_behind_gets_a_snapshot_and_the_log_stays_small",
    "a_fourth_node_joins_and_the_leader_leaves_while_clients_write",
    // The power cuts of `archipel chaos`
    "a_power_cut_keeps_whatever_may_be_durable",
    "a_power_cut_undoes_each_kind_of_unflushed_write",
    "a_power_cut_changes_nothing_outside_the_folder",
    // Whether the faults of `archipel chaos` have had an effect
    "a_node_that_never_serves_is_not_healthy",
    "the_last_line_reports_a_missing_failover_unless_the_file_expects_none",
    "the_leader_query_selects_the_leader_and_a_wrong_query_is_reported",
    // Many clients at once, which need more open files than `cargo test` may have.
    "small_chunked_bodies_reserve_no_extra_memory",
    "a_hundred_viewers_cost_the_other_nodes_no_more_than_one",
    "a_slow_reader_is_removed_too_and_misses_no_first_message",
    "long_reads_and_many_pipelines_stay_within_the_budget_of_a_turn",
    "a_subscriber_gets_all_messages_of_many_pipelines",
    "a_thousand_idle_connections_do_not_disturb_other_clients",
    // The names of the faults, in every command
    "every_command_accepts_a_fault_name_or_suggests_the_nearest_one",
    "an_old_name_gives_the_same_run_as_the_current_one",
];

pub(super) const INTEROP: &[&str] = &[
    // etcdctl
    "keys_can_be_put_read_and_deleted",
    "a_watch_delivers_history_before_new_events",
    "a_lock_has_one_holder_and_passes_to_the_next_waiter",
    // Redis, beanstalkd, IRC and BitTorrent
    "the_python_package_redis_works",
    "the_python_package_greenstalk_works",
    "the_program_ii_works_unchanged",
    "aria2_contacts_the_announced_peer_and_its_announcement_is_found",
    // HTTP and WebSockets, from Python and Node
    "producers_and_workers_of_all_languages_share_their_tasks",
    "the_typescript_bot_replies",
    // Thousands of watch streams, and files that archipel writes and reads again
    "watches_that_are_canceled_and_half_closed_do_not_use_up_the_connection",
    "permissions_and_names_read_back_from_the_users_file",
    "options_read_back_from_a_printed_configuration",
];

/// Without the modules for browsers, the program runs the simulated cluster itself, as after `cargo install`.
pub(super) const BROWSER: &[&str] = &[
    // The book, its figures and its labs
    "answers_are_graded_and_stay_in_the_browser",
    "a_reader_breaks_a_cluster_with_a_bug",
    "a_summary_leads_to_its_problems_whose_links_repeat_them",
    "a_lab_is_solved_in_each_language_with_the_folder_on_disk",
    "text_typed_in_an_old_tab_after_a_server_restart_is_saved_once_the_new_address_is_opened",
    // The player, with a simulated cluster and with a learner's program
    "single_keys_inject_and_repair_faults",
    "a_learner_sees_log_and_state_and_breaks_the_program_with_a_partition",
    // The pages of a running cluster, of the chat and of the shop
    "a_key_is_found_changed_and_deleted",
    "messages_can_be_edited_deleted_and_found",
    "a_customer_can_recover_an_order_whose_response_was_lost",
    // The files that `archipel sim` and `archipel check` write
    "the_page_of_a_simulated_run_steps_through_its_events",
    "the_page_of_a_history_shows_the_operation_that_no_order_explains",
];

pub(super) const SIMULATIONS: &[&str] = &[
    // The saved findings of the simulator
    "fixed_bugs_stay_fixed_and_their_runs_still_exercise_them",
    // Tests that compute for some seconds, which `cargo test` leaves out to stay short
    "stores_keep_their_promises_and_runs_are_deterministic",
    "chats_keep_their_promises_and_runs_are_deterministic",
    "shop_and_bank_agree_and_runs_are_deterministic",
    "clients_of_the_queue_put_and_take_tasks",
    "clients_of_the_chat_post_and_read_messages",
    "clients_of_the_shop_fill_baskets_and_pay",
    "a_message_is_received_after_it_was_sent",
    "the_reasons_shown_to_readers_match_the_decisions_of_the_nodes",
    "a_finding_that_occurs_in_every_run_shrinks_to_a_minimal_scenario",
    "a_measured_cluster_does_fifty_operations_a_second",
    "executing_a_retry_again_is_found",
    "an_overwritten_page_is_reported_as_corrupt_or_has_no_effect",
    "a_vote_request_that_does_not_wait_for_the_disk_loses_an_acknowledged_entry",
    "a_response_is_bounded",
    "a_node_that_breaks_the_protocol_is_named",
    "a_finding_can_be_shrunk_and_has_its_history",
    "every_command_of_the_store_stays_within_a_turn",
    "copies_of_folders_have_no_effect_or_end_with_a_diagnosis",
    "erased_disks_never_mix_two_histories_or_stop_a_healthy_cluster",
    "tombstones_are_removed_as_fast_as_a_steady_load_makes_them",
    "consumers_are_woken_and_no_task_is_held_for_a_consumer_that_has_left",
    "stored_values_are_found_and_equal_seeds_give_equal_measurements",
    "blocked_clients_subscribers_and_caches_miss_nothing",
    "a_run_without_a_mutant_is_not_affected_by_one_with_a_mutant",
    "services_tolerate_absurd_clocks",
    "pending_entries_match_the_model",
    "a_damaged_payload_changes_nothing",
    "a_restored_value_equals_the_dumped_value",
    "growing_scripts_run_out_of_memory",
    "endless_scripts_run_out_of_steps",
];

/// Returns the command that runs the ignored tests with these names.
pub(super) fn command(root: &Path, names: &[&str]) -> Result<Command, String> {
    let filter = format!("test(/(^|::)({})$/)", names.join("|"));
    nextest::command(root, Tests::Ignored, &filter, cores::waiting_tests())
}

fn needs_node(root: &Path) -> Result<(), String> {
    nextest::needs(root)?;
    foreign::install_environments(root, &["node"])
}

pub(super) fn needs_languages(root: &Path) -> Result<(), String> {
    needs_node(root)?;
    scripts::go::install(root)
}

pub(super) fn needs_clients(root: &Path) -> Result<(), String> {
    needs_node(root)?;
    debian::install(&["aria2", "etcd-client", "ii"])?;
    foreign::install_environments(root, &["python-beanstalkd", "python-redis"])
}

pub(super) fn needs_browser(root: &Path) -> Result<(), String> {
    needs_node(root)?;
    debian::install(&["chromium"])
}
