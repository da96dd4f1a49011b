/** Runs OCI's hooks, each with the container's state on its input. */
import { CallChain } from "../linux/call_chain.ts";
import { reap, signalProcess } from "../linux/processes.ts";
import { Fd, memoryFile, poll, readText, SIGKILL, sys } from "../linux/sys.ts";
import type { HookName, Spec } from "./spec.ts";

export function runHooks(spec: Spec, name: HookName, state: object): void {
  for (const { path, args = [path], env = [], timeout } of spec.hooks?.[name] ?? []) {
    using input = memoryFile("state", JSON.stringify(state)), output = memoryFile("output", "");
    using chain = new CallChain();
    chain.call("dup3", input.fd, 0, 0).call("dup3", output.fd, 1, 0).call("dup3", output.fd, 2, 0)
      .call("close_range", 3, 0x7fffffff, 0).execute(path, args, env);
    const pid = chain.spawn();
    using child = new Fd(sys("pidfd_open", pid, 0));
    const isLate = !poll([child.fd], timeout ? timeout * 1_000 : -1)[0];
    if (isLate) signalProcess(child, SIGKILL);
    const code = reap(pid);
    if (code === 0) continue;
    sys("lseek", output.fd, 0, 0);
    const reason = isLate ? `took more than ${timeout} s` : `ended with ${code}`;
    throw new Error(`The ${name} hook ${path} ${reason}: ${readText(output.fd, 4_096).trim()}`);
  }
}
