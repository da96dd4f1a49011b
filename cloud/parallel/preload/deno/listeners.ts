/** Makes a test file wait for its turn before it listens on a fixed port. */
import { Server } from "node:net";
import { wrapMethod } from "../wrappers.ts";
import type { Line } from "./line.ts";

const DEFAULT_SERVE_PORT = 8000;

interface Options {
  readonly port?: number;
  readonly transport?: string;
}

function isTcp(options: Options): boolean {
  return !("path" in options) && (options.transport ?? "tcp") === "tcp";
}

/** The file then keeps the port until it ends. */
export function takeTurnsAtPorts(line: Line): void {
  const take = (given: unknown): void => {
    const port = Number(given);
    if (port > 0) line.waitFor({ type: "listen", port });
  };

  for (const name of ["listen", "listenTls", "serve"]) {
    wrapMethod(Deno, name, (listen) => (...args) => {
      const options: Options = args.find((arg) => typeof arg === "object") ?? {};
      if (isTcp(options)) take(options.port ?? (name === "serve" ? DEFAULT_SERVE_PORT : 0));
      return listen(...args);
    });
  }

  wrapMethod(Server.prototype, "_listen2", (bind) =>
    function (host, port, ...rest) {
      take(port);
      return bind.call(this, host, port, ...rest);
    });
}
