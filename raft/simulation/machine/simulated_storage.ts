/** The files of a durable state machine in a simulation, and its state on the way to another member. */
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { Random } from "../../../_internal/random.ts";
import { openMachine } from "../../replica/machine_checks.ts";
import type { OpenContext } from "../../state_machine.ts";
import { ProtoReader } from "../../storage/protobuf.ts";
import { Violation } from "../_workload.ts";
import type { SimulatedDisk } from "../disk.ts";
import type { Subject } from "./subject.ts";

const DIRECTORY = "/machine";
/** The choice of `MemoryFileSystem.crash()` that keeps all changes, as the death of a process does. */
const KEEP_ALL = 1;

async function openOn(
  fileSystem: MemoryFileSystem,
  subject: Subject,
  context: OpenContext,
): Promise<number> {
  const { calls } = fileSystem;
  const place = { ...context, directory: DIRECTORY, fileSystem };
  const index = await subject.callDurable("open()", (machine) => openMachine(machine, place));
  if (fileSystem.calls > calls) return index;
  throw new Violation(
    "open() must keep its files in the directory and fileSystem that it is given",
  );
}

function close(subject: Subject | undefined): Promise<void> {
  return subject?.callDurable("close()", (machine) => machine.close()) ?? Promise.resolve();
}

/** Opens a machine on storage that never fails. */
export async function openEmpty(subject: Subject): Promise<AsyncDisposable> {
  const fileSystem = new MemoryFileSystem({ record: false });
  await openOn(fileSystem, subject, { snapshot: undefined, isNew: true });
  return { [Symbol.asyncDispose]: () => close(subject) };
}

/** The files that the machines of one disk use, one after another. */
export class SimulatedStorage {
  readonly #disk: SimulatedDisk;
  /** Its own, since the number of draws depends on the machine's timing. */
  readonly #random: Random;
  #fileSystem = new MemoryFileSystem();
  #user: Subject | undefined;
  /** The number of changes that came before the next crash for certain. */
  #reached = 0;
  #powerCuts = 0;

  constructor(disk: SimulatedDisk, seed: number) {
    this.#disk = disk;
    this.#random = new Random(seed);
  }

  /** Returns a function which notes that the process has lived to see the changes so far. */
  checkpoint(): () => void {
    const { changes } = this.#fileSystem;
    return () => this.#reached = Math.max(this.#reached, changes);
  }

  /** Opens a machine on what the crash of the one before has left, and returns its index. */
  async open(subject: Subject, context: OpenContext): Promise<number> {
    if (this.#user !== undefined) this.#crash();
    await this.close();

    this.#user = subject;
    this.#powerCuts = this.#disk.powerCuts;
    this.#reached = this.#fileSystem.changes;
    return await openOn(this.#fileSystem, subject, context);
  }

  #crash(): void {
    const random = this.#random;
    const { changes } = this.#fileSystem;
    const at = random.chance(0.5) ? changes : changes - random.below(changes - this.#reached + 1);
    const hadPowerCut = this.#disk.powerCuts > this.#powerCuts;
    const choose = (outcomes: number) => hadPowerCut ? random.below(outcomes) : KEEP_ALL;
    this.#fileSystem = this.#fileSystem.crash(choose, at);
  }

  /** Closes the last machine. After a crash, that reaches only a copy of the files. */
  async close(): Promise<void> {
    const user = this.#user;
    this.#user = undefined;
    await close(user);
  }
}

/** An export, with the last entry that it includes. */
interface Export {
  index: number;
  chunks: Uint8Array[];
}

/** Puts an export into the data of one message. */
export function packExport({ index, chunks }: Export): Uint8Array {
  const fields = new ProtobufWriter();
  fields.uintField(1, index);
  for (const chunk of chunks) fields.bytesField(2, chunk);
  return fields.copy();
}

export function unpackExport(data: Uint8Array): Export {
  const reader = new ProtoReader(data);
  reader.next();
  const unpacked: Export = { index: reader.uint(), chunks: [] };
  while (reader.next() !== 0) unpacked.chunks.push(reader.bytes().slice());
  return unpacked;
}
