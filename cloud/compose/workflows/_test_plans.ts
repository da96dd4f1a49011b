/** Plans for projects in temporary folders. They try no port of this machine. */
import type { Probe } from "../declared_ports.ts";
import { enterFolder } from "../_test_commands.ts";
import { type FindPlanOptions, findTestPlan } from "./find_test_plan.ts";

export const WORKFLOW_FILE = ".github/workflows/ci.yml";
export const POSTGRES = "image: postgres:16, environment: { POSTGRES_PASSWORD: x }";

/** Options of {@linkcode choose}. */
export interface ChooseOptions extends Partial<FindPlanOptions> {
  /** The ports that count as in use. */
  readonly taken?: readonly number[];
}

/** Returns what is chosen in a new project. A server without a port of its own counts as on 40000. */
export async function choose(
  files: Record<string, string>,
  command = "npm test",
  { taken = [], ...options }: ChooseOptions = {},
) {
  using _folder = enterFolder({ ".git": "", ...files });
  const probe: Probe = (port) => Promise.resolve(taken.includes(port) ? "in_use" : "free");
  using plan = (await findTestPlan(command, { allowShell: false, probe, ...options }))!;

  const running = plan.servers.map(({ service, settings }) =>
    [service, { port: settings["port"] as number ?? 40_000, secondPort: 40_001 }] as const
  );
  return {
    lines: plan.omissions.map((line) => line.replaceAll("\\", "/")),
    ports: Object.fromEntries(running.map(([service, { port }]) => [service, port])),
    images: plan.servers.map(({ spec }) => spec.image),
    variables: plan.variablesFor?.(new Map(running)),
    preparation: plan.preparation,
  };
}
