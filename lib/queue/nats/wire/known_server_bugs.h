/*
 * known_server_bugs: the faults of NATS servers and of libnats that this back
 * end works around.  Each entry names the function that has the workaround.
 * The tested servers are 2.9.10, 2.10.27 and 2.15.1, and dsqueue-nats(7) lists
 * the faults that users can still meet.
 *
 * NATS 2.9
 *
 * - A cluster can lose confirmed messages in a network partition.  We can only
 *   warn: jet_warn_if_lossy().
 * - At max_bytes, a stream drops old messages for a new one that almost fits:
 *   jet_deduct_message_size(), jet_set_max_bytes_if_required(),
 *   store_if_room().
 * - A restart drops the messages that only some groups have taken.  We refuse
 *   several groups: check_server_supports_groups().
 * - Deleting the last message of a subject hides the one before it.  We refuse
 *   to cancel: jet_cancel().
 * - After removals out of order, a search by subject can miss a message:
 *   jet_still_stores_delivered().
 * - A crash can undo the removal of acknowledged messages:
 *   stores_only_earlier_deliveries().
 * - A redelivery to an expired or abandoned pull request is lost for ack-wait:
 *   pull_send_long_poll(), pull_cancel_requests().
 * - A redelivery that exceeds a request's max_bytes is skipped, and another
 *   message comes twice: count_fitting_messages().
 * - Creating or deleting a consumer fails while another process creates it:
 *   jet_replace_consumer().
 * - Each purge loads a whole file of the stream: notes_remove_subject().
 *
 * Clusters of NATS 2.9 and 2.10
 *
 * - A consumer can skip a message when its leader changes.  We detect that only
 *   for keys in a queue with one group: jet_check_for_skipped_message().
 *
 * Clusters of NATS 2.10
 *
 * - The server remembers the id of a message that a full stream has refused:
 *   limit_batch_to_free_room(), on_push_answer().
 * - A former leader remembers the ids of messages that it never stored.  We can
 *   only name the cause: on_push_answer().
 * - A new leader may not know of a delivery, and then ignores its ACK:
 *   request_consumer_position().
 *
 * Clusters of NATS 2.11 and later
 *
 * - The end of a pull request can overtake its messages:
 *   count_unfilled_in_batch().
 *
 * Clusters; the workaround applies to all versions
 *
 * - A server that is cut off still answers pings, and for a while renewals:
 *   probe_and_fail_over(), send_majority_probe().
 * - Such a server passes old requests on when the partition heals:
 *   is_harmful_when_late().
 * - Servers may deny for a moment that a new stream exists:
 *   pause_if_error_transient().
 * - A consumer may not know of the stream's last message:
 *   find_consumer_missing_last_msg().
 * - The second page of the list of consumers does not continue the first:
 *   fetch_backlogs_once().
 * - Space and size are checked before duplicates, so a resent message can be
 *   refused although it is stored: complete_or_retry_request().
 *
 * After a crash or an election; the workaround applies to all versions
 *
 * - The hold on an old message counts as expired, and the latest deliveries may
 *   be forgotten: holds_guard_and_renew_if_old(), cancel_redelivery(),
 *   send_exclusive_try_note().
 * - The delay of a confirmed NAK may be forgotten: check_retry_still_waiting().
 * - Message numbers may be used again: jet_fetch_delivered_message(),
 *   jet_store_dead_letter(), format_try_subject().
 * - A consumer may wait for a message that is gone, or deliver nothing:
 *   jet_correct_in_flight_counts(), revive_stuck_consumer().
 * - The stream may keep messages that no consumer knows: jet_repair().
 *
 * Every server
 *
 * - It obeys an ACK or NAK from a worker whose hold has expired:
 *   is_ack_or_nak_safe().
 * - It confirms an ACK even if the message is gone: parse_and_verify_receipt().
 * - It drops the messages above a lowered limit: refuse_limit_below_depth().
 *
 * libnats
 *
 * - 3.4 fails one signed login in 256: connect_with_auth_retries().
 * - 3.4 misreads an empty header: received_get_header().
 * - Only 3.9 and later decode %XX in a login: escape_percent_signs().
 * - It copies a login into JSON without escaping it: login_decode_escapes().
 * - 3.14 releases the connection twice if a subscription fails:
 *   subscribe_to_subject().
 * - It blocks without a deadline, and leaves its sockets open across exec:
 *   shut_down_sockets_if_stuck(), set_socket_options().
 * - It forgets the other servers when ours is cut off:
 *   server_list_add_discovered().
 * - It makes the whole process ignore SIGPIPE: libnats_dial().
 */
#ifndef LIB_QUEUE_NATS_WIRE_KNOWN_SERVER_BUGS_H
#define LIB_QUEUE_NATS_WIRE_KNOWN_SERVER_BUGS_H

/* The versions that we tell apart.  infer_server_version() detects them. */
enum jet_version {
	SERVER_2_9 = 9,
	SERVER_2_10 = 10,
	SERVER_2_11 = 11,		/* This includes all later versions. */
};

#endif /* LIB_QUEUE_NATS_WIRE_KNOWN_SERVER_BUGS_H */
