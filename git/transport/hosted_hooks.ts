/**
 * Lists the hook programs of a host's repositories.
 *
 * @module
 */
import { immediate } from "../../_internal/time.ts";
import { decodeText, encodeText } from "../_bytes.ts";
import { Repository } from "../repository.ts";
import { HostHooks } from "./_host_hooks.ts";
import { hostedNames } from "./hosted_names.ts";

/** Returns the paths of the programs that pushes to the repositories below a root would run. */
export async function listHostedHooks(root: string, signal: AbortSignal): Promise<string[]> {
  const hooks = new HostHooks({ root: encodeText(root), isEnabled: true, timeoutMs: 0 });
  const paths = new Set<string>();

  for (const names of hostedNames(root)) {
    for (const name of names) {
      await new Promise<void>(immediate);
      if (signal.aborted) return [];

      try {
        using repository = Repository.open(`${root}/${name}`, { environment: hooks.environment });
        for (const path of hooks.programsOf(repository)) paths.add(decodeText(path));
      } catch {
        // A repository that cannot be opened runs no hook, and its requests report the cause.
      }
    }
  }
  return [...paths].sort();
}
