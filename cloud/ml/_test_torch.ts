/** Runs programs in Debian's PyTorch. */
import { spawnSync } from "node:child_process";

const PYTHON = "/usr/bin/python3";

export function hasTorch(): boolean {
  const probe = "import importlib.util as u, sys; sys.exit(u.find_spec('torch') is None)";
  return spawnSync(PYTHON, ["-c", probe]).status === 0;
}

/** Runs a program on one thread, and returns the JSON that it prints. */
export async function runTorch<Result>(program: string, ...args: string[]): Promise<Result> {
  const start = "import json, sys, torch\nimport torch.nn as nn, torch.nn.functional as F\n";
  const { success, stdout, stderr } = await new Deno.Command(PYTHON, {
    args: ["-c", `${start}torch.set_num_threads(1)\n${program}`, ...args],
    env: { OMP_NUM_THREADS: "1", OPENBLAS_NUM_THREADS: "1" },
  }).output();
  if (!success) throw new Error(new TextDecoder().decode(stderr));
  return JSON.parse(new TextDecoder().decode(stdout));
}
