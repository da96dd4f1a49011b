/** The server's side of `control.ts`. */
import type { Socket } from "node:net";
import { listenSockets } from "../../_internal/net/listen.ts";
import { type Command, type Descriptor, HOSTNAME, type Request, respond } from "./control.ts";

const MAX_REQUEST_LENGTH = 4_096;

type Address = Pick<Descriptor, "controlPort" | "token">;

/** An open control port. */
export interface ControlPort extends Address {
  close(): Promise<void>;
}

function parse(text: string): Request | undefined {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/**
 * Hands the commands of those who know its token to a function.
 *
 * @param earlier The port and the token of a control port that has been closed. Both are new by default.
 */
export async function openControlPort(
  obey: (id: number, command: Command) => Promise<Descriptor | void>,
  earlier?: Address,
): Promise<ControlPort> {
  const token = earlier?.token ?? crypto.randomUUID();
  const serve = (socket: Socket): void => {
    let text = "";
    socket.on("error", () => {}).on("end", () => socket.destroy());
    socket.setEncoding("utf8").on("data", (chunk) => {
      text += chunk;
      if (text.length > MAX_REQUEST_LENGTH) return void socket.destroy();
      if (!text.includes("\n")) return;

      const request = parse(text);
      if (request?.token !== token) return void socket.destroy();
      respond(() => obey(request.id, request.command))
        .then((response) => socket.end(`${JSON.stringify(response)}\n`));
    });
  };

  const listener = await listenSockets({ hostname: HOSTNAME, port: earlier?.controlPort }, serve);
  return { controlPort: listener.port, token, close: () => listener.close() };
}
