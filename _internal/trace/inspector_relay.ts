/**
 * On Deno, a thread's inspector cannot reach the workers of its own process. This relay carries the
 * protocol's `NodeWorker` domain over a `BroadcastChannel`, to the workers that take part.
 */
import type { Session } from "node:inspector";

export const RELAY_CHANNEL = "groundwork.inspector.1";

/**
 * Lets `profileHandler()` record the worker that calls it, until the result is disposed of. Only a
 * worker on Deno needs it; it keeps that worker alive, as a listener for messages does.
 */
export function profileWorker(): Disposable {
  if (!("Deno" in globalThis)) return { [Symbol.dispose]() {} };
  const channel = new BroadcastChannel(RELAY_CHANNEL);
  const sessionId = crypto.randomUUID();
  let session: Session | undefined;
  const tell = (event: string, params: object = {}) =>
    channel.postMessage({ method: `NodeWorker.${event}`, params: { sessionId, ...params } });
  const disconnect = () => {
    session?.disconnect();
    session = undefined;
  };
  const forward = (message: string) => {
    const { id, method, params } = JSON.parse(message);
    const own = session;
    own?.post(method, params, (error, result) => {
      if (own !== session) return;
      const reply = { id, result, ...error && { error: { message: error.message } } };
      tell("receivedMessageFromWorker", { message: JSON.stringify(reply) });
    });
  };
  channel.onmessage = ({ data: { method, params } }) => {
    if (method === "NodeWorker.disable") disconnect();
    else if (method === "NodeWorker.sendMessageToWorker") {
      if (params.sessionId === sessionId) forward(params.message);
    } else if (method === "NodeWorker.enable") {
      if (Deno.permissions.querySync({ name: "sys" }).state !== "granted") {
        return;
      }
      disconnect();
      // Loaded now, so that a worker that is never recorded does not pay for it.
      session = new (globalThis.process.getBuiltinModule("node:inspector").Session)();
      session.on("inspectorNotification", (notification) => {
        tell("receivedMessageFromWorker", { message: JSON.stringify(notification) });
      });
      session.connect();
      tell("attachedToWorker");
    }
  };
  return {
    [Symbol.dispose]() {
      if (session !== undefined) tell("detachedFromWorker");
      disconnect();
      channel.close();
    },
  };
}
