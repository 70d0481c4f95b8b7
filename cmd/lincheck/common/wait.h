/* wait: with -v, lincheck says what it waits for after this time. */
#ifndef CMD_LINCHECK_COMMON_WAIT_H
#define CMD_LINCHECK_COMMON_WAIT_H

#include "lib/base/num.h"

#define LONG_WAIT_NS	(10 * NUM_NS_PER_S)

#endif /* CMD_LINCHECK_COMMON_WAIT_H */
