/** Tells which other project has the port that a container cannot get. */
import { dirname } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import type { ContainerSpec } from "./container_spec.ts";
import { runningProjects } from "./project_index.ts";

/** Returns the advice for a command under `run --docker`, which does not see the services of `up`. */
export function adviseLastingHost(): string {
  return "run --docker has services of its own. To use those that run, leave it out, after: " +
    `eval "$(${commandLine("env --docker")})"`;
}

/** Returns sentences about the other project that publishes one of a container's ports, if there is one. */
export function describePortHolder(spec: ContainerSpec, isTemporary: boolean): string | undefined {
  for (const { name, running: { pid, compose } } of runningProjects()) {
    const held = spec.published.find(({ port }) => compose?.ports?.includes(port));
    if (pid === Deno.pid || held === undefined) continue;

    const [file] = compose!.paths;
    const stop = commandLine(`stop --project-name ${name}`);
    const holder = `The project ${name}${file ? ` of ${dirname(file)}` : ""} has port ${held.port}`;
    return [`${holder}; "${stop}" frees it`, ...isTemporary ? [adviseLastingHost()] : []].join(
      ". ",
    );
  }
}
