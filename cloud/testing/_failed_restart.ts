/** The stand-in for a service that has failed to start anew, from which the runner's workers learn why. */
import { messageOf } from "../../_internal/message_of.ts";
import { listenSockets } from "../../_internal/net/listen.ts";
import { type Descriptor, HOSTNAME, type Response } from "./control.ts";
import { TestServiceError } from "./test_service_error.ts";

/** Answers each request on a stopped server's control port with an error. Returns the function that ends this. */
export async function refuseCommands(
  { controlPort }: Descriptor,
  cause: unknown,
): Promise<() => Promise<void>> {
  const code = cause instanceof TestServiceError ? cause.code : "failed";
  const response: Response = { error: { code, message: messageOf(cause) } };
  const listener = await listenSockets({ hostname: HOSTNAME, port: controlPort }, (socket) => {
    socket.on("error", () => {}).on("end", () => socket.destroy());
    socket.once("data", () => socket.end(`${JSON.stringify(response)}\n`));
  });
  return () => listener.close();
}
