/** Shows a test what the driver writes to its sockets. */
import { Buffer } from "node:buffer";
import { dial } from "../../_internal/net/dial.ts";
import { writeAll } from "../../_internal/net/write_all.ts";
import type { ServerSocket } from "./options.ts";

/** Returns the types of the messages in one write, such as `BES` for Bind, Execute and Sync. */
function typesOf(bytes: Buffer): string {
  let types = "";
  for (let at = 0; at < bytes.length; at += 1 + bytes.readInt32BE(at + 1)) {
    types += String.fromCharCode(bytes[at]!);
  }
  return types;
}

/** The connections of a pool to a server on 127.0.0.1. */
export class Wire {
  readonly #port: number;
  #writes: Buffer[] = [];
  /** Changes each write, as Latin-1 text, before the server gets it. It may throw. */
  edit: (text: string) => string = (text) => text;

  constructor(url: string) {
    this.#port = Number(new URL(url).port);
  }

  /** The driver's option `socket`. */
  readonly socket = async (): Promise<ServerSocket> => {
    const connection = await dial({ hostname: "127.0.0.1", port: this.#port });
    return {
      read: (into) => connection.read(into),
      close: () => connection.close(),
      write: async (bytes) => {
        const written = Buffer.from(bytes);
        this.#writes.push(written);
        await writeAll(connection, Buffer.from(this.edit(written.toString("latin1")), "latin1"));
        return bytes.length;
      },
    };
  };

  /** Returns the message types of each write during a call, which must open no connection. */
  async during(run: () => Promise<unknown>): Promise<string[]> {
    this.#writes = [];
    await run();
    return this.#writes.map(typesOf);
  }
}
