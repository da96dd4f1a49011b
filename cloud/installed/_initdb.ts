/** Makes a new data folder of PostgreSQL, in the locale that comes nearest to the project's. */
import { renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { isWindows } from "../../_internal/platform.ts";
import {
  DEFAULT_LOCALE,
  defaultCtypeOf,
  UNICODE_LOCALE,
} from "../../servers/common/postgres_settings.ts";
import { readFlags } from "../image_settings/container.ts";
import { loginOf, type PostgresSettings, superuserOf } from "../services/postgres/definition.ts";
import { HARMLESS_INITDB_FLAG } from "../services/postgres/internal.ts";
import { Child } from "./_child.ts";
import { compileLocales, LOCALES_FOLDER, localeVariables } from "./_compiled_locales.ts";
import type { DataFolders, InstalledSettings } from "./_data_folders.ts";
import { executableIn, majorOf } from "./_find_program.ts";
import { languageOf } from "./_icu_stand_in.ts";
import { removeFolder } from "./_workspace.ts";

type Settings = PostgresSettings & Pick<InstalledSettings, "installed">;

/** One way to ask for the locale. */
interface Attempt {
  readonly args: readonly string[];
  /** How it differs from what was asked for. */
  readonly warning?: string;
  /** The folder of the locales that were compiled for it. */
  readonly compiled?: string;
  /** The locale that ICU stands in for. */
  readonly replacedLocale?: string;
}

/** The locales of the order, of letters' cases, and of all else. */
interface Locales {
  readonly collate: string;
  readonly ctype: string;
  readonly formats: string;
}

/** The project's flags that change what clients see, apart from those of the C library's locale. */
const PASSED_FLAG =
  /^-[cEkT]|^--(?:encoding|(?:no-)?data-checksums|(?:icu|builtin)-locale|icu-rules|locale-provider|lc-(?:monetary|numeric|time)|text-search-config|set)$/;
/** The flags that are applied in another way, or that ask for what happens anyway. */
const HONOURED_FLAG = /^-N$|^--(?:(?:no-)?locale|lc-(?:collate|ctype)|no-?(?:sync|instructions))$/;
const UNKNOWN_LOCALE = /invalid locale name|ICU is not supported/;
const LOCALE_ADVICE =
  "Install that locale, as with locale-gen. To order strings by their bytes instead, pass " +
  "--locale C, or give a container POSTGRES_INITDB_ARGS=--locale=C.";
const IS_C = /^(?:C|POSIX)(?:\.|$)/;
const FIRST_WITH_ICU = 15;

/** Returns the name that this system has for `en_US.utf8`. */
function spell(locale: string): string {
  if (!isWindows()) return locale.replace(/\.utf-?8$/i, ".UTF-8");
  return IS_C.test(locale) ? locale.replace(/^POSIX$/, "C") : languageOf(locale);
}

function localeArguments({ collate, ctype, formats }: Locales): string[] {
  // The reasons for a failed start are read from its messages.
  const messages = formats.startsWith("en_") || IS_C.test(formats) ? formats : "C";
  return [
    `--locale=${formats}`,
    `--lc-collate=${collate}`,
    `--lc-ctype=${ctype}`,
    `--lc-messages=${messages}`,
  ];
}

function localesOf(settings: Settings, flags: Map<string, string>): Locales {
  const { locale = DEFAULT_LOCALE } = settings;
  const whole = flags.has("--no-locale") ? "C" : flags.get("--locale");
  // Alpine's C library sorts by bytes, whatever the locale's name.
  const isAlpine = settings.installed?.image?.includes("alpine");
  const formats = isAlpine ? locale : whole ?? locale;
  return {
    collate: isAlpine ? locale : flags.get("--lc-collate") ?? formats,
    ctype: flags.get("--lc-ctype") ?? whole ?? settings.ctype ?? defaultCtypeOf(locale),
    formats,
  };
}

async function* attemptsOf(
  { workspace, program }: DataFolders,
  settings: Settings,
  flags: Map<string, string>,
): AsyncGenerator<Attempt> {
  const wanted = localesOf(settings, flags);
  const { collate, ctype, formats } = wanted;
  yield { args: localeArguments(wanted) };
  yield {
    args: localeArguments({
      collate: spell(collate),
      ctype: spell(ctype),
      formats: spell(formats),
    }),
  };

  // Compiled locales hide the machine's archive, so all that the project names are needed.
  const named = [...flags.values(), ...Object.values(settings.settings ?? {}).map(String)];
  const compiled = await compileLocales(workspace, [collate, ctype, formats, ...named]);
  if (compiled !== undefined) yield { args: localeArguments(wanted), compiled };

  // Every system has one of these, and they know the cases of all letters.
  const hasOwnOrder = IS_C.test(collate) || (flags.get("--locale-provider") ?? "libc") !== "libc";
  for (const unicode of [UNICODE_LOCALE, spell("en_US.utf8")]) {
    const others = { ctype: /^(?:C|POSIX)$/.test(ctype) ? ctype : unicode, formats: "C" };
    if (hasOwnOrder) yield { args: localeArguments({ ...others, collate: "C" }) };
    else if (majorOf(program) >= FIRST_WITH_ICU && !flags.has("--locale-provider")) {
      const icu = ["--locale-provider=icu", `--icu-locale=${languageOf(collate)}`];
      const warning = `this machine lacks the locale ${collate}, so strings are ordered by ` +
        `ICU's ${
          languageOf(collate)
        }, which differs mainly in punctuation, and by their bytes in a ` +
        "copy of template0. To avoid that, install the package locales";
      // With `C` here, a copy of template1 could ask for that order and silently get ICU's.
      yield {
        args: [...localeArguments({ ...others, collate: unicode }), ...icu],
        warning,
        replacedLocale: collate,
      };
    }
  }
}

/**
 * Returns the new folder, and the locale that ICU stands in for, if it does.
 *
 * @throws {Error} If `initdb` fails, also for want of the locale.
 */
export async function initdb(
  folders: DataFolders,
  settings: Settings,
  warn: (message: string) => void,
): Promise<{ folder: string; replacedLocale: string | undefined }> {
  const { workspace, program } = folders;
  const { password } = loginOf(settings);
  const [folder, secrets] = [workspace.makeFolder(), workspace.makeFolder()];
  using _secrets = { [Symbol.dispose]: () => removeFolder(secrets) };
  workspace.writeFile(join(secrets, "password"), `${password}\n`);

  const flags = readFlags(settings.installed?.initdbArgs ?? []);
  const dropped = flags.map(([flag]) => flag).filter((flag) =>
    !PASSED_FLAG.test(flag) && !HONOURED_FLAG.test(flag)
  );
  const refused = dropped.find((flag) => !HARMLESS_INITDB_FLAG.test(flag));
  if (refused !== undefined) {
    throw new Error(`initdb ${refused} is not supported with --real; leave it out`);
  }
  if (dropped.length > 0) {
    warn(`these flags of initdb have no effect with --real: ${dropped.join(", ")}`);
  }

  const passed = flags.filter(([flag]) => PASSED_FLAG.test(flag))
    .flatMap(([flag, value]) =>
      value === undefined ? [flag] : /^-\w$/.test(flag) ? [flag, value] : [`${flag}=${value}`]
    );
  const argv = [
    executableIn(dirname(program.path), "initdb"),
    `--pgdata=${folder}`,
    `--username=${superuserOf(settings)}`,
    `--pwfile=${join(secrets, "password")}`,
    "--auth=trust",
    "--encoding=UTF8",
    "--no-sync",
    // Each backup fills a segment of the log, and each fork copies it.
    "--wal-segsize=1",
  ];

  const values = new Map(flags.map(([flag, value = ""]) => [flag, value]));
  let first: Error | undefined;
  for await (
    const { args, warning, compiled, replacedLocale } of attemptsOf(folders, settings, values)
  ) {
    const env = { TZ: settings.timeZone ?? "UTC", ...localeVariables(compiled) };
    // A backend that is killed leaves its shared memory behind. On TERM, initdb ends after its current step.
    const child = new Child(workspace, [...argv, ...args, ...passed], { env, abortSignal: "TERM" });
    if (await child.ended === 0) {
      if (warning !== undefined) warn(warning);
      if (compiled !== undefined) renameSync(compiled, join(folder, LOCALES_FOLDER));
      return { folder, replacedLocale };
    }

    const failure = child.failure();
    if (!UNKNOWN_LOCALE.test(failure.message)) throw failure;
    first ??= failure;
  }
  throw new Error(`${first!.message}\n${LOCALE_ADVICE}`);
}
