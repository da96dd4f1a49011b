/** The options by which a command names a project, as `docker compose` has them. */
import { defined } from "../../_internal/defined.ts";
import type { ComposeSelection } from "./selection.ts";

/** The project that a command line names. */
export interface ProjectArguments
  extends Pick<ComposeSelection, "files" | "envFiles" | "profiles"> {
  readonly name?: string;
}

export const PROJECT_OPTIONS = {
  "-f, --file <file>...":
    "A Compose file; each further one is laid over it. [default: the nearest, and its override]",
  "-p, --project-name <name>": "The project's name. [default: the file's, or its folder's]",
  "--profile <name>...": "Include the services of this profile.",
  "--env-file <file>...": "Read variables from this file in place of .env.",
} as const;

/** Returns the options that were given, and no others. */
export function readProjectOptions({ text, lists }: {
  text: { readonly "project-name"?: string | undefined };
  lists: Readonly<Partial<Record<"file" | "profile" | "env-file", string[]>>>;
}): ProjectArguments {
  const some = (list?: string[]) => list?.length ? list : undefined;
  return defined({
    files: some(lists.file),
    name: text["project-name"],
    profiles: some(lists.profile),
    envFiles: some(lists["env-file"]),
  });
}
