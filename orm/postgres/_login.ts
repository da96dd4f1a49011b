import { messageOf } from "../../_internal/message_of.ts";
import { systemClock } from "../../_internal/time.ts";
import { DatabaseError } from "../errors.ts";
import { type Session, startSession } from "./_startup.ts";
import { type DialPlain, openTransport, placeOf, TlsError, type Transport } from "./_transport.ts";
import { ConnectError, PostgresError } from "./errors.ts";
import type { ConnectionOptions } from "./options.ts";

/** A stream to a server that has accepted the login. */
export interface Login {
  /** The options of the attempt that succeeded. */
  readonly options: ConnectionOptions;
  readonly transport: Transport;
  readonly session: Session;
}

/** Whether a pooler does not know the setting that the object mapper would like intervals in. */
function isUnsupportedStyle(error: unknown): boolean {
  return error instanceof PostgresError &&
    /^unsupported startup parameter: IntervalStyle/.test(error.message);
}

/** Tries a server in clear and with TLS, where the mode allows both, as libpq does. */
export async function logIn(
  options: ConnectionOptions,
  signal?: AbortSignal,
  dialPlain?: DialPlain,
): Promise<Login> {
  const { sslMode = "prefer", settings } = options;
  const first = sslMode === "allow" ? "disable" : sslMode;
  const second = sslMode === "allow" ? "prefer" : sslMode === "prefer" ? "disable" : undefined;
  try {
    return await logInOnce({ ...options, sslMode: first }, signal, dialPlain);
  } catch (error) {
    if (isUnsupportedStyle(error) && settings?.IntervalStyle !== undefined) {
      const { IntervalStyle: _, ...rest } = settings;
      return await logIn({ ...options, settings: rest }, signal, dialPlain);
    }
    const refused = error instanceof PostgresError && error.sqlState === "28000";
    if (second === undefined || !(refused || error instanceof TlsError)) throw error;
    try {
      return await logInOnce({ ...options, sslMode: second }, signal, dialPlain);
    } catch (later) {
      throw later instanceof DatabaseError && later.code === "aborted" ? later : error;
    }
  }
}

async function logInOnce(
  options: ConnectionOptions,
  signal: AbortSignal | undefined,
  dialPlain: DialPlain | undefined,
): Promise<Login> {
  const { connectTimeoutMs = 10_000 } = options;
  const attempt = new AbortController();
  let transport: Transport | undefined;
  const stop = (error: DatabaseError) => {
    attempt.abort(error);
    transport?.close();
  };
  const place = placeOf(options);
  const timer = systemClock.after(
    connectTimeoutMs || Infinity,
    () => stop(new ConnectError(`Cannot connect to ${place} within ${connectTimeoutMs} ms`)),
  );
  const abort = () =>
    stop(new DatabaseError("aborted", "Connecting was aborted", { cause: signal?.reason }));
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  try {
    attempt.signal.throwIfAborted();
    transport = await openTransport(options, attempt.signal, dialPlain);
    attempt.signal.throwIfAborted();
    const session = await startSession(transport, options);
    // A timer that fired now closed the transport.
    attempt.signal.throwIfAborted();
    return { options, transport, session };
  } catch (error) {
    transport?.close();
    attempt.signal.throwIfAborted();
    if (error instanceof DatabaseError) throw error;
    throw new ConnectError(`Cannot connect to ${place}: ${messageOf(error)}`, { cause: error });
  } finally {
    timer.cancel();
    signal?.removeEventListener("abort", abort);
  }
}
