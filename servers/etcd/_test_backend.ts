/** A member's services on a stand-in for its Raft node, which commits at once, and a clock that stands still. */
import { ManualClock } from "../../_internal/manual_clock.ts";
import { immediate } from "../../_internal/time.ts";
import { type ConfChangeSingle, EMPTY_CONF_STATE } from "../../raft/internal.ts";
import { Backend, type Context, INTERNAL } from "./_backend.ts";
import { initialMember } from "./_cluster_member.ts";
import { Dispatcher } from "./_dispatcher.ts";
import { etcdApi } from "./_etcd_api.ts";
import { serveLeaderRequest } from "./_leader_requests.ts";
import type { AnyMessage } from "./_messages.ts";
import { fromText, toText } from "./_mvcc_store.ts";
import type { EtcdMemberOptions } from "./member_options.ts";

export const api = await etcdApi();

/** Lets everything run that waits for no timer. */
export function turn(): Promise<void> {
  return new Promise(immediate);
}

/** Returns the text of a rejection, without etcd's name, or else the result. */
export function outcomeOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.catch((error) => (error.details ?? error.message).replace("etcdserver: ", ""));
}

/** Turns the texts of keys and values into bytes. */
export function withBytes(message: AnyMessage): AnyMessage {
  if (Array.isArray(message)) return message.map(withBytes);
  if (message?.constructor !== Object) return message;
  return Object.fromEntries(
    Object.entries(message).map(([name, field]) => [
      name,
      /^(key|rangeEnd|value)$/.test(name) && typeof field === "string"
        ? fromText(field)
        : withBytes(field),
    ]),
  );
}

/** Member 1 leads the members 1 to `voters`. */
export function testBackend(options: EtcdMemberOptions = {}, voters = 1) {
  const clock = new ManualClock(1_800_000_000_000);
  const backend = new Backend(
    api,
    { clock, ...options, auth: { bcryptCost: 4, ...options.auth } },
    () => {},
  );
  const { state } = backend;
  for (let id = 1n; id <= voters; id++) state.members.set(id, initialMember(id, `m${id}:1`));
  /** The kinds of the requests that went through the log, and `read` for each read index. */
  const log: string[] = [];
  const idsOf = (isLearner: boolean) =>
    [...state.members.values()].filter((one) => one.isLearner === isLearner).map(({ ID }) => ID);
  const node = {
    ...{ id: 1n, clusterId: 1n, term: 1, leader: 1n as bigint | undefined },
    diskError: undefined as Error | undefined,
    hasRoom: true,
    down: [] as bigint[],
    full: [] as bigint[],
    progress: new Map<bigint, number>(),
    reserve: () => node.hasRoom,
    isActive: (id: bigint) => state.members.get(id)?.name !== undefined && !node.down.includes(id),
    status: () => ({
      ...{
        id: 1n,
        term: 1,
        leader: node.leader,
        commit: 100,
        applied: 90,
        lastIndex: 105,
        progress: node.progress,
      },
      role: node.leader === 1n ? "leader" : "follower",
      members: { voters: idsOf(false), learners: idsOf(true) },
    }),
    async propose(data: Uint8Array, _options?: object) {
      await undefined;
      const request = api.InternalRaftRequest.decode(data);
      log.push(
        Object.keys(request).find((name) =>
          name !== "header" && typeof request[name] === "object"
        )!,
      );
      const entry = {
        term: 1,
        index: state.index + 1,
        type: "EntryNormal",
        data: Uint8Array.from(data),
      } as const;
      return { result: state.apply([entry])[0] };
    },
    readIndex: (_options?: object) => Promise.resolve(log.push("read")),
    async ask(request: Uint8Array, { to }: { to?: bigint }) {
      if (to === undefined) return await serveLeaderRequest(backend, request);
      if (node.down.includes(to)) throw new Error(`${toText(request)} has no answer`);
      return fromText(node.full.includes(to) ? "1" : "0");
    },
    changeMembership(changes: ConfChangeSingle[], { context }: { context: Uint8Array }) {
      const { type, nodeId } = changes[0]!;
      log.push(type);
      const learners = idsOf(true).filter((id) => id !== nodeId || type !== "ConfChangeAddNode");
      if (type === "ConfChangeAddLearnerNode") learners.push(nodeId);
      const confState = { ...EMPTY_CONF_STATE, learners };
      state.changeMembership({ changes, context } as AnyMessage, {
        index: state.index + 1,
        term: 1,
        confState,
      });
      return Promise.resolve();
    },
    setAddress() {},
    transferLeadership: (id: bigint) => Promise.resolve(node.leader = id),
  };
  backend.node = node as AnyMessage;
  const dispatcher = new Dispatcher(backend);
  const complete = (service: string, method: string, request: AnyMessage) => {
    const { input } = api[service].method(method);
    return input.decode(input.encode(withBytes(request)));
  };
  /** Calls a unary method, such as `KV.put`. */
  const call = async (name: string, request: AnyMessage = {}, context: Context = INTERNAL) => {
    const [service, method] = name.split(".") as [string, string];
    return await dispatcher.services.get(service)!.unary[method]!(
      complete(service, method, request),
      context,
    );
  };
  const addUser = async (name: string, role = name) => {
    await call("Auth.userAdd", { name, password: "pw" });
    if (role !== "root") await call("Auth.roleAdd", { name: role });
    await call("Auth.userGrantRole", { user: name, role });
  };
  const enableAuth = () => addUser("root").then(() => call("Auth.authEnable"));
  const logged = () => log.splice(0).join(" ");
  return { backend, state, node, clock, dispatcher, call, complete, addUser, enableAuth, logged };
}
