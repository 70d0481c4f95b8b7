/* workload_table: the workloads of lincheck run, in the order of -h. */
#ifndef CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_TABLE_H
#define CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_TABLE_H

#include "workload_type.h"

#define WORKLOAD_TABLE(ROW) \
	ROW(register_workload) \
	ROW(set_workload) \
	ROW(queue_workload) \
	ROW(lock_workload) \
	ROW(lists_workload)

#define WORKLOAD_DECLARE(name)	extern const struct workload_type name;
WORKLOAD_TABLE(WORKLOAD_DECLARE)

/* This array lists all workloads, and ends with NULL. */
extern const struct workload_type *const workload_types[];

#endif /* CMD_LINCHECK_RUN_WORKLOAD_WORKLOAD_TABLE_H */
