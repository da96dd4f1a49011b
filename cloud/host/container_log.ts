import { Deque } from "@std/data-structures";
import { preciseNow } from "../../_internal/time.ts";

/** A piece of a container's output. */
export interface LogChunk {
  readonly stream: "stdout" | "stderr";
  readonly bytes: Uint8Array;
  readonly timeMs: number;
}

/** Beyond this, the oldest output goes. */
const MAX_LOG_BYTES = 1_048_576;

/** The recent output of a container, in memory. It lasts through restarts. */
export class ContainerLog {
  readonly #chunks = new Deque<LogChunk>();
  readonly #followers = new Set<(chunk: LogChunk) => void>();
  #sizeBytes = 0;

  /** Returns what is kept, oldest first. */
  chunks(): LogChunk[] {
    return [...this.#chunks];
  }

  /** Hands each new chunk to a function, until the result is disposed of. */
  follow(follower: (chunk: LogChunk) => void): Disposable {
    this.#followers.add(follower);
    return { [Symbol.dispose]: () => void this.#followers.delete(follower) };
  }

  /** Adds a copy of some bytes. */
  write(stream: LogChunk["stream"], bytes: Uint8Array): void {
    const chunk = { stream, bytes: new Uint8Array(bytes), timeMs: preciseNow() };
    this.#chunks.pushBack(chunk);
    this.#sizeBytes += bytes.length;
    while (this.#sizeBytes > MAX_LOG_BYTES) {
      this.#sizeBytes -= this.#chunks.popFront()!.bytes.length;
    }
    for (const follower of this.#followers) follower(chunk);
  }

  writeLine(line: string, stream: LogChunk["stream"] = "stdout"): void {
    this.write(stream, new TextEncoder().encode(`${line}\n`));
  }
}
