/**
 * The parent of a data folder's containers and of their supervisor. It stays small and has no
 * asynchronous work, so that it can be cloned. It keeps exit codes, terminals and inputs for the next
 * supervisor, which it starts when one dies.
 */
import { backoffMs } from "../../../_internal/backoff.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { ContainerError, type ContainerErrorCode } from "../container_error.ts";
import { CallChain } from "../linux/call_chain.ts";
import { Channel } from "../linux/channel.ts";
import { findProcess, identify, type ProcessIdentity, reap } from "../linux/processes.ts";
import { exists, Fd, poll, raw, SIGKILL, sys } from "../linux/sys.ts";
import { denoArguments, ownEnvironment } from "../runtime/deno_command.ts";
import type { Launch } from "../runtime/init.ts";
import { launch, startMethod } from "../runtime/launch.ts";

/** Each names a process by a tag of the supervisor's. */
export type Request =
  /** With the three standard descriptors, and perhaps the writing end of the first. */
  | { type: "launch"; tag: string; launch: Launch; inside: ProcessIdentity | undefined }
  | { type: "closeInput" | "forget"; tag: string };

export type Notice =
  /** With the process's channel, and its terminal if it has one. */
  | { type: "launched"; tag: string; process: ProcessIdentity; method: string }
  | { type: "failed"; tag: string; code: ContainerErrorCode; message: string }
  | { type: "exited"; tag: string; code: number }
  /** To a new supervisor: a process, with its terminal or input. `hello` ends the list. */
  | { type: "known"; tag: string }
  | { type: "hello"; tag: "" };

interface Child {
  pid: number;
  pidfd: Fd;
  held: Fd | undefined;
  /** Whether it is of no use without the supervisor that asked for it. */
  isTransient: boolean;
  code?: number;
}

type Link = Channel<Request, Notice>;

const children = new Map<string, Child>();

function start(link: Link, request: Extract<Request, { type: "launch" }>, fds: number[]): void {
  const { tag, inside } = request;
  const input = fds[3] === undefined ? undefined : new Fd(fds[3]);
  try {
    // Only this process reaps the container, so its pid cannot change hands during the launch.
    using container = inside && findProcess(inside);
    if (inside && !container) throw new ContainerError("conflict", "The container is not running");
    const { pid, channel, terminal } = launch(request.launch, fds.slice(0, 3));
    using _channel = channel;
    children.set(tag, {
      pid,
      pidfd: new Fd(sys("pidfd_open", pid, 0)),
      held: terminal ?? input,
      isTransient: !!request.launch.diesWithParent,
    });
    link.send(
      { type: "launched", tag, process: identify(pid), method: startMethod() },
      terminal ? [channel.fd, terminal.fd] : [channel.fd],
    );
  } catch (error) {
    input?.close();
    link.send({
      type: "failed",
      tag,
      code: error instanceof ContainerError ? error.code : "failed",
      message: messageOf(error),
    });
  } finally {
    for (const fd of fds.slice(0, 3)) raw("close", fd);
  }
}

/** Serves one supervisor until it ends, and tells whether it asked for anything. */
function serve(link: Link): boolean {
  for (const [tag, { code, held, pid, isTransient }] of children) {
    if (code === undefined && isTransient) raw("kill", pid, SIGKILL);
    link.send({ type: "known", tag }, held && held.fd >= 0 ? [held.fd] : []);
    if (code !== undefined) link.send({ type: "exited", tag, code });
  }
  link.send({ type: "hello", tag: "" });
  for (let isUsed = false;;) {
    const living = [...children].filter(([, { code }]) => code === undefined);
    const [hasRequest, ...haveEnded] = poll(
      [link.fd, ...living.map(([, { pidfd }]) => pidfd.fd)],
      -1,
    );
    // One at a time: if both sides only wrote, both would block.
    const [tag, child] = living[haveEnded.indexOf(true)] ?? [];
    if (child) {
      child.code = reap(child.pid);
      child.pidfd.close();
      link.send({ type: "exited", tag: tag!, code: child.code });
    }
    if (!hasRequest) continue;
    const received = link.receive();
    if (typeof received !== "object") return isUsed;
    const { message, fds } = received;
    isUsed = true;
    if (message.type === "launch") start(link, message, fds);
    else children.get(message.tag)?.held?.close();
    if (message.type === "forget") children.delete(message.tag);
  }
}

function main([data, lock, ready, mode]: string[]): void {
  const args = denoArguments(new URL("./supervisor.ts", import.meta.url).href);
  for (let failures = 0, isFirst = true;; isFirst = false) {
    const [link, theirs] = Channel.pair<Request, Notice>();
    using chain = new CallChain(), _link = link;
    const pid = chain.inherit(theirs.fd)
      .execute("/proc/self/exe", [
        "deno",
        ...args,
        data!,
        lock!,
        isFirst ? ready! : "-1",
        mode!,
        `${theirs.fd}`,
      ], ownEnvironment()).spawn();
    theirs.close();
    if (isFirst) raw("close", Number(ready));
    failures = serve(link) ? 0 : failures + 1;
    const isGone = !exists(`${data}/engine.lock`);
    if (reap(pid) === 0 || children.size === 0 || isGone) return;
    poll([], Math.round(backoffMs(failures, { baseMs: 10, maxMs: 5_000, jitter: 0 })));
  }
}

if (import.meta.main) main(Deno.args);
