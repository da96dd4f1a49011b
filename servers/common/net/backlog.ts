import { turn } from "../../../_internal/event_loop.ts";

/** More than the system queues for a port by default, since a runtime may accept only one in a turn. */
const MAX_TURNS = 4_096;

/**
 * Lets listeners accept the connections that the system has queued while this thread was busy.
 *
 * @param accepted The list to which they add each connection.
 */
export async function drainBacklog(accepted: readonly unknown[]): Promise<void> {
  let count = -1;
  for (let turns = 0; turns < MAX_TURNS && count < accepted.length; turns += 2) {
    count = accepted.length;
    // In the first turn the sockets may be looked at last, too late for an accept to be reported.
    await turn();
    await turn();
  }
}
