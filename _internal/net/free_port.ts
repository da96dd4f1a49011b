/** Moving a server whose default port is taken to the next free one. */
import { isWindows } from "../platform.ts";
import { ListenError } from "./listen_error.ts";
import { refuseShadowing } from "./shadowed_port.ts";

const MAX_PORTS_TRIED = 100;
const MAX_CAUSES = 4;

/** Returns the {@linkcode ListenError} that an error is, or has as its cause. */
export function listenErrorOf(error: unknown): ListenError | undefined {
  for (let depth = 0; depth < MAX_CAUSES && error instanceof Error; depth++) {
    if (error instanceof ListenError) return error;
    error = error.cause;
  }
}

/** Tells whether another port would mend an error. Windows denies the ports that it has reserved. */
export function isPortTaken(error: unknown): boolean {
  const code = listenErrorOf(error)?.code;
  return code === "in_use" || (code === "denied" && isWindows());
}

/** Options of {@linkcode startOnFreePort}. */
export interface FreePortOptions {
  /** How many ports to try; 1 for a port that the user asked for. Default: 100. */
  tries?: number | undefined;
  /** Tells whether another port would mend an error. Default: {@linkcode isPortTaken}. */
  isTaken?: ((error: unknown) => boolean) | undefined;
  /** Called with a taken port before the next one is tried. */
  onTaken?: ((port: number) => void) | undefined;
  /** A port on which the caller itself may be listening, until `start` takes it over. */
  held?: number | undefined;
}

/** Starts a server on `first` or the next free port. If all are taken, it throws the last error. */
export async function startOnFreePort<Server>(
  first: number,
  start: (port: number) => Server | Promise<Server>,
  { tries = MAX_PORTS_TRIED, isTaken = isPortTaken, onTaken, held }: FreePortOptions = {},
): Promise<Server> {
  const last = Math.min(first + tries - 1, 65_535);
  for (let port = first;; port++) {
    try {
      if (port !== held) await refuseShadowing("127.0.0.1", port);
      return await start(port);
    } catch (error) {
      if (port >= last || !isTaken(error)) throw error;
      onTaken?.(port);
    }
  }
}
