/** `_tasks` and `_rethrottle`. */
import type { Call, Context, Endpoint } from "./_call.ts";
import { Failure, illegal } from "./_failure.ts";
import type { TaskInfo, TaskRequest } from "./_tasks.ts";

const WAIT_MS = 30_000;

/** Asks the server that the path's id names, or else all. */
async function select(
  { path, parameters }: Call,
  { cluster }: Context,
  request: TaskRequest = {},
): Promise<TaskInfo[]> {
  const waitMs = parameters.boolean("wait_for_completion")
    ? parameters.duration("timeout") ?? WAIT_MS
    : undefined;
  const [, name, id] = /^(.+):(\d+)$/.exec(path.id ?? "") ?? [];
  if (path.id !== undefined && id === undefined) throw illegal(`malformed task id ${path.id}`);
  const names = name === undefined ? parameters.commas("nodes") : [name];
  const nodes = cluster.nodes.filter((node) => names?.includes(`node-${node}`) ?? true);
  const full = {
    ...request,
    id: id === undefined ? id : Number(id),
    actions: parameters.commas("actions"),
    waitMs,
  };
  // No task has a parent.
  if (parameters.string("parent_task_id")) return [];
  const found = (await Promise.all(nodes.map((node) => cluster.call(node, "tasks", full)))).flat();
  if (id === undefined || found.length > 0) return found;
  throw new Failure(
    404,
    "resource_not_found_exception",
    `task [${path.id}] isn't running and hasn't stored its results`,
  );
}

function listed(found: TaskInfo[], groupBy = "nodes"): object {
  const tasks = found.map(({ task }) => task);
  const byId = (some: typeof tasks) =>
    Object.fromEntries(some.map((task) => [`${task.node}:${task.id}`, task]));
  if (groupBy !== "nodes") return { tasks: groupBy === "none" ? tasks : byId(tasks) };
  const nodes = [...Map.groupBy(tasks, ({ node }) => node)].map((
    [name, own],
  ) => [name, { name, tasks: byId(own) }]);
  return { nodes: Object.fromEntries(nodes) };
}

export const getTask: Endpoint = async (call, context) => (await select(call, context))[0]!;

export const listTasks: Endpoint = async (call, context) =>
  listed(
    await select(call, context),
    call.parameters.choice("group_by", "nodes", "parents", "none"),
  );

export const cancelTasks: Endpoint = async (call, context) =>
  listed(await select(call, context, { cancels: true }));

export const rethrottle: Endpoint = async (call, context) => {
  const rate = call.parameters.number("requests_per_second") ??
    call.parameters.missing("requests_per_second");
  return listed(await select(call, context, { rate }));
};
