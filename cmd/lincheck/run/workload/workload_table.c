/* workload_table: the array of all workloads, built from WORKLOAD_TABLE. */

#include "workload_table.h"

#define ADDRESS_OF(name)	&(name),

const struct workload_type *const workload_types[] = {
	WORKLOAD_TABLE(ADDRESS_OF)
	NULL
};
