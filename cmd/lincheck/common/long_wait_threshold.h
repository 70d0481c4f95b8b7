/* long_wait_threshold: the delay before -v reports what lincheck waits for. */
#ifndef CMD_LINCHECK_COMMON_LONG_WAIT_THRESHOLD_H
#define CMD_LINCHECK_COMMON_LONG_WAIT_THRESHOLD_H

#include "lib/base/num.h"

#define LONG_WAIT_NS	(10 * NUM_NS_PER_S)

#endif /* CMD_LINCHECK_COMMON_LONG_WAIT_THRESHOLD_H */
