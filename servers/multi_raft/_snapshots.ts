/**
 * The transfer of snapshots. The receiver pulls: it opens a snapshot on any member that has spoken to
 * it, and asks for one chunk after another. So a sender keeps no queue, and a slow receiver costs it
 * nothing but the open snapshot.
 */
import { jsonBytes, parseJson } from "./_reader.ts";
import type { Group } from "./group.ts";
import type { Callee } from "./link.ts";
import type { GroupState, IncomingSnapshot, MachineSnapshot } from "./machine.ts";
import { CallError } from "./network.ts";

/** The method of all calls about snapshots. A program's own methods are numbered from 1. */
export const SNAPSHOT_METHOD = 0;
const MAX_OPEN = 8;
const ABANDONED_TICKS = 100;
const CALL_MS = 8_000;

type Request = { open: number } | { next: number; sequence: number } | { close: number };

interface Opened {
  id: number;
  state: GroupState;
  header: unknown;
}

interface Session {
  readonly snapshot: MachineSnapshot;
  sequence: number;
  idleTicks: number;
}

/** The snapshots that other stores are reading. */
export class OpenSnapshots {
  readonly #sessions = new Map<number, Session>();
  #lastId: number;

  /** Ids start anywhere, so that a receiver cannot continue on a store that has restarted. */
  constructor(random: number) {
    this.#lastId = Math.floor(random * 2 ** 32) * 2 ** 20;
  }

  async answer(bytes: Uint8Array, groups: ReadonlyMap<number, Group>): Promise<Uint8Array> {
    const request = parseJson<Request>(bytes);
    if ("open" in request) return jsonBytes(this.#open(groups.get(request.open)));
    if ("close" in request) return this.#close(request.close);
    const session = this.#sessions.get(request.next);
    if (session?.sequence !== request.sequence) throw new CallError("gone", "The snapshot is gone");
    session.sequence++;
    session.idleTicks = 0;
    return await session.snapshot.next() ?? this.#close(request.next);
  }

  #open(group: Group | undefined): Opened {
    if (group === undefined || this.#sessions.size >= MAX_OPEN) {
      throw new CallError("busy", "The store cannot send this snapshot now");
    }
    const snapshot = group.machine.snapshot();
    this.#sessions.set(++this.#lastId, { snapshot, sequence: 0, idleTicks: 0 });
    return { id: this.#lastId, state: group.state, header: snapshot.header };
  }

  #close(id: number): Uint8Array {
    this.#sessions.get(id)?.snapshot.close();
    this.#sessions.delete(id);
    return new Uint8Array(0);
  }

  tick(): void {
    for (const [id, session] of this.#sessions) {
      if (++session.idleTicks > ABANDONED_TICKS) this.#close(id);
    }
  }

  close(): void {
    for (const id of this.#sessions.keys()) this.#close(id);
  }
}

/** Opens the snapshot of a group on another store. */
export async function pullSnapshot(
  sender: () => Callee,
  group: number,
): Promise<IncomingSnapshot & Disposable> {
  const call = (request: Request) => sender().call(SNAPSHOT_METHOD, jsonBytes(request), CALL_MS);
  const { id, state, header } = parseJson<Opened>(await call({ open: group }));
  let isOpen = true;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    for (let sequence = 0; isOpen; sequence++) {
      const chunk = await call({ next: id, sequence });
      if (chunk.length === 0) isOpen = false;
      else yield chunk;
    }
  }
  return {
    state,
    header,
    chunks: chunks(),
    [Symbol.dispose]: () => void (isOpen && call({ close: id }).catch(() => {})),
  };
}
