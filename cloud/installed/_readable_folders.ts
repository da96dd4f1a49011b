/** The setting `readableFolders` for an installed PostgreSQL, which reads any data but only its own extensions. */
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { basename, delimiter, join } from "node:path";
import { quoteText } from "../../orm/internal.ts";
import { ancestorsOf, expand } from "./_expand.ts";
import type { Postmaster } from "./_postmaster.ts";
import { isOpenToOthers, type Workspace } from "./_workspace.ts";

/** The first setting has come with version 18. Debian's builds of older ones have the second. */
const PLACES = `SELECT current_setting('extension_control_path', true) AS "controlPath",
  current_setting('extension_destdir', true) AS prefix, setting AS share FROM pg_config WHERE name = 'SHAREDIR'`;

interface Places {
  readonly controlPath: string | null;
  readonly prefix: string | null;
  readonly share: string;
}

/** Copies the extensions' files to a path below a new folder, and returns that folder. */
function copyExtensions(workspace: Workspace, folders: readonly string[], below: string): string {
  const root = workspace.makeFolder();
  const target = join(root, below);
  mkdirSync(target, { recursive: true });
  for (const path of ancestorsOf(target).filter((path) => path.startsWith(root))) {
    workspace.handOver(path);
  }

  // As on our own server, the first folder that has an extension counts.
  for (const folder of folders.toReversed()) {
    const scripts = expand(folder, "*.sql").filter((path) => basename(path).includes("--"));
    for (const path of [...expand(folder, "*.control"), ...scripts]) {
      workspace.writeFile(join(target, basename(path)), readFileSync(path));
    }
  }
  return root;
}

/** Returns the line of `postgresql.conf` that offers the folders' extensions, and warns of what cannot work. */
export async function offerFolders(
  workspace: Workspace,
  postmaster: Postmaster,
  folders: readonly string[],
  warn: (message: string) => void,
): Promise<string | undefined> {
  for (const folder of workspace.account === undefined ? [] : folders) {
    if (!existsSync(folder) || isOpenToOthers(folder)) continue;
    warn(`under root the server runs as another user, who cannot read data from ${folder}`);
  }
  const withExtensions = folders.filter((folder) => expand(folder, "*.control").length > 0);
  if (withExtensions.length === 0) return undefined;

  await using admin = await postmaster.administer();
  const { controlPath, prefix, share } = (await admin.query<Places>(PLACES)).rows[0]!;
  const usual = join(share, "extension");
  if (controlPath !== null) {
    const root = copyExtensions(workspace, withExtensions, "extension").replaceAll("\\", "/");
    return `extension_control_path = ${quoteText(controlPath + delimiter + root)}\n`;
  }
  if (prefix !== null) {
    return `extension_destdir = ${quoteText(copyExtensions(workspace, withExtensions, usual))}\n`;
  }

  warn(
    `--readable-folder has no effect on the extensions of this PostgreSQL ${postmaster.major}. ` +
      `Use version 18, or copy the files of ${withExtensions.join(" and ")} to ${usual}`,
  );
  return undefined;
}
