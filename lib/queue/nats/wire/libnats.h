/* libnats: the functions of the client library, for line.c and dial.c. */
#ifndef LIB_QUEUE_NATS_WIRE_LIBNATS_H
#define LIB_QUEUE_NATS_WIRE_LIBNATS_H

#include <nats/nats.h>

#define FUNCTIONS(F)					\
	F(nats_GetVersionNumber)			\
	F(natsOptions_Create)				\
	F(natsOptions_Destroy)				\
	F(natsOptions_SetServers)			\
	F(natsOptions_SetUserInfo)			\
	F(natsOptions_SetToken)				\
	F(natsOptions_SetUserCredentialsFromFiles)	\
	F(natsOptions_SetNKeyFromSeed)			\
	F(natsOptions_SetSecure)			\
	F(natsOptions_LoadCATrustedCertificates)	\
	F(natsOptions_LoadCertificatesChain)		\
	F(natsOptions_SetTimeout)			\
	F(natsOptions_SetName)				\
	F(natsOptions_SetPingInterval)			\
	F(natsOptions_SetMaxReconnect)			\
	F(natsOptions_SetReconnectWait)			\
	F(natsOptions_SetReconnectJitter)		\
	F(natsOptions_SetReconnectBufSize)		\
	F(natsOptions_SetReconnectedCB)			\
	F(natsOptions_SetErrorHandler)			\
	F(natsConnection_Connect)			\
	F(natsConnection_Close)				\
	F(natsConnection_Destroy)			\
	F(natsConnection_FlushTimeout)			\
	F(natsConnection_IsReconnecting)		\
	F(natsConnection_GetMaxPayload)			\
	F(natsConnection_GetLastError)			\
	F(natsConnection_PublishMsg)			\
	F(natsConnection_Subscribe)			\
	F(natsSubscription_Destroy)			\
	F(natsSubscription_Drain)			\
	F(natsSubscription_WaitForDrainCompletion)	\
	F(natsSubscription_SetPendingLimits)		\
	F(natsMsg_Create)				\
	F(natsMsg_Destroy)				\
	F(natsMsg_GetSubject)				\
	F(natsMsg_GetReply)				\
	F(natsMsg_GetData)				\
	F(natsMsg_GetDataLength)			\
	F(natsMsgHeader_Add)				\
	F(natsMsgHeader_Get)				\
	F(natsMsgHeader_Keys)				\
	F(nats_GetLastError)

/* nats.natsMsg_Destroy(m) is libnats' function of that name. */
#define MEMBER(name)	__typeof__(name) *name;	/* NOLINT */
extern struct libnats {
	FUNCTIONS(MEMBER)
	void *handle;
} nats;

/*
 * The library switches to TLS for good when a server demands it, and has no
 * function that tells.  This is set when it begins a handshake in this thread.
 */
extern _Thread_local bool libnats_began_tls;

int	libnats_load(void);		/* ENOTSUP */
int	libnats_errno(natsStatus s);
/* dial.c; errors as of line_open(). */
int	libnats_dial(natsConnection **nc, const char *servers,
	    natsConnectionHandler reconnected, natsErrHandler failed, void *arg);

#endif /* LIB_QUEUE_NATS_WIRE_LIBNATS_H */
