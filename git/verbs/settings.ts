/**
 * Checks of the settings before a verb runs. Those that would change a result and are not implemented
 * are refused; those that only tune speed or looks are ignored silently.
 *
 * @module
 */
import { decodeText, shellQuote } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { currentProcess } from "../_process.ts";
import { type Config, parseBool } from "../config.ts";
import { defaultAbbreviation } from "../revision.ts";
import { type Context, die, type GlobalOptions } from "./context.ts";

/** A setting that is not implemented. It is accepted while it asks for what happens anyway. */
interface Unread {
  readonly key: string;
  readonly commands: readonly string[];
  /** The values that change nothing. Default: those that mean false. */
  readonly harmless?: RegExp;
  /** Whether it matters only below the top of the working tree. */
  readonly needsSubfolder?: boolean;
}

const NETWORK = ["clone", "fetch", "pull", "push", "ls-remote"];

/** `transport/http_client.ts` checks `http.*`, which depends on the address. */
const UNREAD: readonly Unread[] = [
  { key: "apply.ignoreWhitespace", commands: ["apply", "am"], harmless: /^(no|none|never|false)$/ },
  { key: "blame.ignoreRevsFile", commands: ["blame", "annotate"] },
  { key: "core.checkRoundtripEncoding", commands: ["add"], harmless: /^(shift-jis|false|)$/ },
  { key: "core.gitProxy", commands: NETWORK, harmless: /^(none|false|)$/ },
  { key: "core.ignoreStat", commands: ["add", "update-index"] },
  { key: "diff.relative", commands: ["diff", "log", "show", "format-patch"], needsSubfolder: true },
  {
    key: "format.coverFromDescription",
    commands: ["format-patch"],
    harmless: /^(default|message)$/,
  },
  { key: "format.encodeEmailHeaders", commands: ["format-patch"], harmless: /^(true|yes|on|1)$/ },
  { key: "format.forceInBodyFrom", commands: ["format-patch"] },
  { key: "format.signatureFile", commands: ["format-patch"] },
  { key: "format.useAutoBase", commands: ["format-patch"] },
  { key: "mergetool.hideResolved", commands: ["mergetool"] },
  { key: "mergetool.<name>.hideResolved", commands: ["mergetool"] },
  { key: "mergetool.keepTemporaries", commands: ["mergetool"] },
  {
    key: "pull.twohead",
    commands: ["rebase", "cherry-pick", "revert"],
    harmless: /^(ort|recursive)$/,
  },
  { key: "push.gpgSign", commands: ["push"] },
  { key: "rebase.missingCommitsCheck", commands: ["rebase -i"], harmless: /^(ignore|false)$/ },
  { key: "remote.<name>.vcs", commands: NETWORK },
  { key: "submodule.propagateBranches", commands: ["branch"] },
];

/** The commands with which the user gets rid of grafts. */
const WORK_WITH_GRAFTS = ["config", "replace"];

function asksForChange(config: Config, { key: name, harmless }: Unread): boolean {
  const entry = config.entries.findLast(({ key }) =>
    key.replace(/\..*\./, ".<name>.") === name.toLowerCase()
  );
  if (entry === undefined) return false;
  return harmless === undefined
    ? parseBool(entry.value) !== false
    : !harmless.test(entry.value?.toLowerCase() ?? "true");
}

/** Fails for a setting that would change the result of a command, and that it cannot follow. */
export function refuseUnreadSettings(
  context: Context,
  command: string,
  config: Config = context.config,
): void {
  const commonDir = context.repositoryIfAny()?.paths.commonDir;
  const grafts = commonDir && readTextIfAny(`${commonDir}/info/grafts`);
  if (grafts && /^[0-9a-f]/m.test(grafts) && !WORK_WITH_GRAFTS.includes(command)) {
    die("info/grafts is not supported by this Git; use 'git replace --graft', and delete the file");
  }

  for (const setting of UNREAD) {
    const applies = setting.commands.includes(command) &&
      !(setting.needsSubfolder && context.prefix === "");
    if (applies && asksForChange(config, setting)) {
      die(`${setting.key} is not supported by this Git; unset it`);
    }
  }
}

const CORE_BOOLEANS = [
  "bare",
  "filemode",
  "ignorecase",
  "prefersymlinkrefs",
  "protecthfs",
  "protectntfs",
  "quotepath",
  "sparsecheckout",
  "symlinks",
  "trustctime",
  "warnambiguousrefs",
];

/** Settings that are a boolean or one other word. */
const CORE_BOOLEANS_OR_WORD = { autocrlf: "input", logallrefupdates: "always", safecrlf: "warn" };

/** Fails for bad values of `core.*`, and for the settings that a command cannot follow. */
export function checkSettings(context: Context, command: string): void {
  for (const name of CORE_BOOLEANS) context.config.bool(`core.${name}`);
  for (const [name, word] of Object.entries(CORE_BOOLEANS_OR_WORD)) {
    const key = `core.${name}`;
    if (context.config.entry(key)?.value?.toLowerCase() !== word) context.config.bool(key);
  }
  context.config.int("core.bigfilethreshold");
  const repository = context.repositoryIfAny();
  if (repository !== undefined && context.config.has("core.abbrev")) {
    defaultAbbreviation(repository);
  }
  refuseUnreadSettings(context, command);
}

/** Puts settings that win over all files into the environment, where hooks and aliases find them too. */
export function exportSettings(settings: GlobalOptions["overrides"]): void {
  if (settings.length === 0) return;
  const { env } = currentProcess();
  const quoted = settings.map(([key, value]) =>
    decodeText(`${shellQuote(key)}=${value === undefined ? "" : shellQuote(value)}`)
  );
  env.set(
    "GIT_CONFIG_PARAMETERS",
    [env.get("GIT_CONFIG_PARAMETERS") ?? [], quoted].flat().join(" "),
  );
}
