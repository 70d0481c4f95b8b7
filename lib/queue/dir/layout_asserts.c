/*
 * layout_asserts: pin the layout of the structures that are stored as they are.
 *
 * Released programs map the same control page, and rows are copied word for
 * word into the index and its checkpoints.  Moving a member breaks the build
 * here, instead of breaking stored queues.
 */

#include <stddef.h>

#include "lib/queue/dir/index/message_state.h"

#define AT(type, member, offset) \
	_Static_assert(offsetof(struct type, member) == (offset), #member)
#define SIZE(type, size) _Static_assert(sizeof(struct type) == (size), #type)

AT(control, magic, 0);
AT(control, stamp, 8);
AT(control, bell, 16);
AT(control, owner, 24);
AT(control, log, 56);
AT(control, journal, 248);
AT(control, index_gen, 440);
AT(control, index_bad, 448);
AT(control, linked, 456);
AT(control, ids_end, 464);
AT(control, now, 472);
AT(control, now_not, 592);
AT(control, applied, 712);
AT(control, freed_bytes, 720);
AT(control, checkpointed, 728);
AT(control, checkpoint_bytes, 736);
AT(control, reclaim_at, 744);
AT(control, probed_ns, 752);
AT(control, probe_next, 760);
AT(control, no_space, 768);
AT(control, reserve_ns, 776);
AT(control, pushed_rate, 784);
AT(control, finished_rate, 1296);
AT(control, wanted_again, 1808);
AT(control, lost_seen, 1816);

AT(mirror, finished, 0);
AT(mirror, finished_bytes, 8);
AT(mirror, dead, 16);
AT(mirror, attr, 24);

AT(wal_offsets, base, 0);
AT(wal_offsets, epoch, 8);
AT(wal_offsets, gen, 16);
AT(wal_offsets, tail, 24);
AT(wal_offsets, tail_seq, 32);
AT(wal_offsets, durable, 40);
AT(wal_offsets, durable_seq, 48);
AT(wal_offsets, visible, 56);
AT(wal_offsets, visible_seq, 64);
AT(wal_offsets, syncing, 72);
AT(wal_offsets, lost_gen, 80);
AT(wal_offsets, rolling, 88);
SIZE(wal_offsets, 96);

AT(witness, stamp, 0);
AT(witness, boot, 8);
AT(witness, dirs, 16);
AT(witness, up_ns, 24);
AT(witness, wall_ns, 32);
AT(witness, sum, 40);
SIZE(witness, 48);

AT(root, stamp, 0);
AT(root, applied, 8);
AT(root, sum, 16);
AT(root, next_claim, 24);
AT(root, next_group, 32);
AT(root, next_view, 40);
AT(root, finished, 48);
AT(root, finished_bytes, 56);
AT(root, dead, 64);
AT(root, damaged, 72);
AT(root, touched_end, 80);
AT(root, ids_pos, 88);
AT(root, ids_first, 96);
AT(root, ids_next, 104);
AT(root, lost_gen, 112);
SIZE(root, 120);

AT(claim_row, start, 0);
AT(claim_row, count, 8);
AT(claim_row, no, 16);
AT(claim_row, holder, 24);
AT(claim_row, pos, 32);
AT(claim_row, end, 40);
AT(claim_row, key_hash, 48);
AT(claim_row, flags, 56);
AT(claim_row, deadline_ns, 64);
AT(claim_row, tries, 72);
SIZE(claim_row, 80);

AT(dead_row, pos, 0);
AT(dead_row, end, 8);
AT(dead_row, key_hash, 16);
AT(dead_row, tries, 24);
AT(dead_row, died_ns, 32);
AT(dead_row, status, 40);
SIZE(dead_row, 48);

_Static_assert(sizeof(struct control) + sizeof(struct witness) <=
    CONTROL_SIZE, "control page");
