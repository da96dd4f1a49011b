/** The variables by which a run reaches the processes of its command. */

/** Has the name of the worker to which a process belongs. */
export const WORKER_VARIABLE = "GROUNDWORK_WORKER";
/** Has the ID of the process of a runner whose settings are lifted. */
export const RUNNER_VARIABLE = "GROUNDWORK_RUNNER";

/** Is set for a worker of Vitest that may get further files. */
export const KEPT_VARIABLE = "GROUNDWORK_KEPT";

/** Has the descriptors of the services that several processes use. */
export const SERVICES_VARIABLE = "GROUNDWORK_TEST_SERVICES";
/** Has those of one project of a run, which come before the others. */
export const PROJECT_VARIABLE = "GROUNDWORK_TEST_PROJECT_SERVICES";

/** The variable that names the folder of the pipes, in a run that has no sockets. */
export const PIPES_VARIABLE = "GROUNDWORK_PIPES";

/** The file beside the detours that has the variables of the run. */
export const VARIABLES_FILE = "variables.json";

/** Puts the preload first in `NODE_OPTIONS`, so that it redirects other preloads' connections. */
export function withPreload(nodeOptions: string | undefined, nodeOption: string): string {
  if (nodeOptions?.includes(nodeOption)) return nodeOptions;
  return `${nodeOption} ${nodeOptions ?? ""}`.trimEnd();
}
