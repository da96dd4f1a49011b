import { Buffer } from "node:buffer";
import { messageOf } from "../../_internal/message_of.ts";
import type { ApiProcess, ExecConfig, Sink } from "../container/api/internal.ts";
import type { Guest } from "../programs/guest.ts";
import { loadPrograms } from "../host/programs.ts";
import { Input } from "./_input.ts";
import { STDERR, STDOUT } from "./_log.ts";
import { variablesOf } from "./_request.ts";

/** Returns output as a terminal passes it on. */
function withCarriageReturns(bytes: Uint8Array): Uint8Array {
  return Buffer.from(Buffer.from(bytes).toString("latin1").replaceAll("\n", "\r\n"), "latin1");
}

/** A command of `exec`, which one of our own programs runs. */
export class ExecProcess extends Input implements ApiProcess {
  /** It is not a process of this machine. */
  readonly identity = { pid: 0 };
  readonly #config: ExecConfig;
  readonly #guest: Guest;
  readonly #signal: AbortSignal;

  /** @param signal Aborts when the container ends. */
  constructor(config: ExecConfig, guest: Guest, signal: AbortSignal) {
    super();
    const { Env, User, WorkingDir } = config;
    this.#config = config;
    this.#signal = signal;
    this.columns = config.ConsoleSize?.[1] || undefined;
    this.#guest = {
      ...guest,
      env: { ...guest.env, ...variablesOf(Env) },
      ...User && { user: User },
      ...WorkingDir && { workingDir: WorkingDir },
      get ports(): readonly number[] {
        return guest.ports;
      },
    };
  }

  async run(sink: Sink): Promise<number> {
    const { execute } = await loadPrograms();
    const { Cmd, Tty = false, AttachStdin } = this.#config;
    const writerOf = (stream: number) => async (bytes: Uint8Array): Promise<void> => {
      await (Tty ? sink(STDOUT, withCarriageReturns(bytes)) : sink(stream, bytes));
    };
    const streams = {
      stdin: this,
      stdout: writerOf(STDOUT),
      stderr: writerOf(STDERR),
      ...Tty && AttachStdin && { keyboard: this },
    };

    try {
      return await execute(Cmd, this.#guest, { ...streams, isTerminal: Tty, signal: this.#signal });
    } catch (error) {
      await streams.stderr(new TextEncoder().encode(`${messageOf(error)}\n`));
      return 1;
    }
  }

  close(): void {
    this.closeInput();
  }
}
