/**
 * The options that the methods of `Git` which talk to a remote have in common.
 *
 * @module
 */
import type { Credential } from "../transport/http_transport.ts";
import type { Exchange } from "../verbs/connect.ts";
import type { Context } from "../verbs/context.ts";

/**
 * Options of the methods of {@linkcode Git} that talk to a remote. `onProgress` does not count
 * submodules.
 *
 * @category The class Git
 */
export interface GitTransferOptions {
  /** Cancels the transfer. The method then rejects with the signal's reason. @default {none} */
  signal?: AbortSignal | undefined;
  /** Called with the number of objects that have been indexed or sent. @default {none} */
  onProgress?: ((done: number, total: number) => void) | undefined;
  /**
   * Called, in place of credential helpers, when an HTTP remote asks for credentials.
   *
   * @default {the URL's credentials, or Git's credential helpers}
   */
  onAuth?: ((url: URL) => Credential | undefined | Promise<Credential | undefined>) | undefined;
}

/** Connects a program's signal and callbacks to a verb; returns the verb's option `transfer`. */
export function transferOf(
  context: Context,
  { signal, onProgress, onAuth }: GitTransferOptions,
): NonNullable<Exchange["transfer"]> {
  signal?.throwIfAborted();
  if (signal !== undefined) context.http.signal = signal;
  if (onAuth !== undefined) {
    const ignore = () => Promise.resolve();
    const fill = async (url: URL) => await onAuth(new URL(url));
    context.http.credentials = { fill, approve: ignore, reject: ignore };
  }
  return { ...signal && { signal }, ...onProgress && { progress: onProgress } };
}
