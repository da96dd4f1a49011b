import { messageOf } from "../../_internal/message_of.ts";
import { isDenial } from "../../_internal/permissions.ts";
import { systemClock } from "../../_internal/time.ts";
import { DatabaseError } from "../errors.ts";
import { findUnconfirmed, refusedSetting } from "./_pooler.ts";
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
  /** The settings that were asked for, and that the login has not reported as being in effect. */
  readonly doubtfulSettings: ReadonlyMap<string, string>;
}

/** Logs in, without the settings that a pooler refuses. */
export async function logIn(
  options: ConnectionOptions,
  signal?: AbortSignal,
  dialPlain?: DialPlain,
): Promise<Login> {
  const settings = { ...options.settings };

  for (;;) {
    try {
      const login = await negotiateTls({ ...options, settings }, signal, dialPlain);
      return { ...login, doubtfulSettings: findUnconfirmed(options.settings ?? {}, login.session) };
    } catch (error) {
      const name = refusedSetting(error, settings);
      if (name === undefined) throw error;
      delete settings[name];
    }
  }
}

type Attempt = Omit<Login, "doubtfulSettings">;

/** Tries a server in clear and with TLS, where the mode allows both, as libpq does. */
async function negotiateTls(
  options: ConnectionOptions,
  signal: AbortSignal | undefined,
  dialPlain: DialPlain | undefined,
): Promise<Attempt> {
  const { sslMode = "prefer" } = options;
  const first = sslMode === "allow" ? "disable" : sslMode;
  const second = sslMode === "allow" ? "prefer" : sslMode === "prefer" ? "disable" : undefined;
  try {
    return await logInOnce({ ...options, sslMode: first }, signal, dialPlain);
  } catch (error) {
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
): Promise<Attempt> {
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
    // The program's socket may be that of an engine, whose folder Deno has refused.
    const failure = isDenial(error) && options.socket
      ? "Cannot connect"
      : `Cannot connect to ${place}`;
    throw new ConnectError(`${failure}: ${messageOf(error)}`, { cause: error });
  } finally {
    timer.cancel();
    signal?.removeEventListener("abort", abort);
  }
}
