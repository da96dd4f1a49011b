/** The data of a project that unrelated checkouts have used too, because their projects have the same name. */
import { dirname } from "node:path";
import { askYesNo } from "../../_internal/cli/ask_yes_no.ts";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { type Storage, volumeNameOf } from "../host/container_spec.ts";
import { DataStore } from "../host/data_store.ts";
import type { Checkout } from "../stack/checkout.ts";
import { checkoutOfProject } from "./folders.ts";
import type { Target } from "./session.ts";
import { findStrangersOf } from "../host/data_users.ts";

/** A mount of a service. */
export interface ServiceMount {
  readonly service: string;
  readonly storage: Storage;
}

/** The unrelated checkouts that have used some data. */
export interface Strangers {
  readonly folders: readonly string[];
  /** A sentence for each piece of the data. */
  readonly sentences: readonly string[];
}

/** Returns the checkout that a command comes from. */
export function checkoutOf({ project }: Target): Checkout {
  return checkoutOfProject(project);
}

export function findStrangers(target: Target, mounts: readonly ServiceMount[]): Strangers {
  const store = new DataStore(dirname(target.folder));
  const consent = { checkout: checkoutOf(target) };
  const folders = new Set<string>();
  const sentences = new Set<string>();

  for (const { service, storage } of mounts) {
    const owner = { name: service, project: target.name, service };
    const data = storage.type === "volume"
      ? `The volume ${volumeNameOf(target.name, storage)}`
      : `The data of ${service}`;
    for (const folder of findStrangersOf(store, owner, storage, consent)) {
      folders.add(folder);
      sentences.add(`${data} has also been used by an unrelated project, in ${folder}.`);
    }
  }
  return { folders: [...folders], sentences: [...sentences] };
}

/**
 * Asks whether their data may be deleted.
 *
 * @throws {UsageError} Without a terminal.
 */
export async function confirmStrangers({ sentences }: Strangers): Promise<boolean> {
  const lines = sentences.join("\n");
  if (Deno.stdin.isTerminal()) return await askYesNo(`${lines}\nDelete that project's data too?`);
  throw new UsageError(
    `${lines}\nTo delete that project's data too, add --yes. To keep it, leave out --volumes.`,
  );
}
