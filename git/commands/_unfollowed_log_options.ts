/**
 * The options of `log` that another command or mode parses too, but does not follow.
 *
 * @module
 */
import { die } from "../verbs/context.ts";
import type { LogSettings } from "./_log_options.ts";

/** Options by name, each with the test for whether it was given. */
type Options = Readonly<Record<string, (settings: LogSettings) => unknown>>;

/** These compare the commits of a range with each other. */
const SELECTION: Options = {
  "--ancestry-path": (s) => s.ancestryPath,
  "--cherry-mark": (s) => s.cherryMark,
  "--cherry-pick": (s) => s.cherryPick,
  "--left-only": (s) => s.leftOnly,
  "--right-only": (s) => s.rightOnly,
  "--simplify-by-decoration": (s) => s.simplifyByDecoration,
  "--simplify-merges": (s) => s.simplifyMerges,
};
/** These show a commit's place in a range. */
const PLACES: Options = {
  "--boundary": (s) => s.boundary,
  "--children": (s) => s.children,
  "--left-right": (s) => s.leftRight,
};
const SOURCE: Options = { "--source": (s) => s.source };
/** These replace the walk. */
const MODES: Options = {
  "--follow": (s) => s.follow,
  "--walk-reflogs": (s) => s.walkReflogs,
  "-L": (s) => s.lineRanges.length > 0,
};
const FILTERS: Options = {
  "--author": (s) => s.authors.length > 0,
  "--committer": (s) => s.committers.length > 0,
  "--grep": (s) => s.greps.length > 0,
  "--since-as-filter": (s) => s.sinceAsFilter !== undefined,
  "--skip": (s) => s.skip > 0,
};
const REV_LIST: Options = {
  ...MODES,
  "--notes": (s) => s.showNotes,
  "--objects-edge": (s) => s.objectsEdge,
  "--show-signature": (s) => s.showSignature,
};

const UNFOLLOWED = {
  "format-patch": {
    ...MODES,
    "--boundary": (s) => s.boundary,
    "--graph": (s) => s.graph,
    "--pretty": (s) => !["", "email", "mboxrd"].includes(s.pretty),
  },
  "log --walk-reflogs": { ...SELECTION, ...PLACES, ...SOURCE },
  "log -L": { ...SELECTION, ...PLACES, ...SOURCE, "--walk-reflogs": (s) => s.walkReflogs },
  "rev-list": { ...REV_LIST, "--filter": (s) => s.filter },
  "rev-list --bisect": { ...REV_LIST, ...FILTERS },
  "rev-list --objects": {
    ...REV_LIST,
    ...SELECTION,
    ...PLACES,
    ...SOURCE,
    ...FILTERS,
    "--graph": (s) => s.graph,
    "--parents": (s) => s.parents,
    "--pretty": (s) => s.pretty,
    "--timestamp": (s) => s.timestamp,
  },
  "show": {
    ...SELECTION,
    ...PLACES,
    "--skip": (s) => s.skip > 0,
    "--walk-reflogs": (s) => s.walkReflogs,
    "-L": (s) => s.lineRanges.length > 0,
  },
  "whatchanged": { "-L": (s) => s.lineRanges.length > 0 },
} satisfies Record<string, Options>;

/** Fails for a given option that a command does not follow. */
export function refuseUnfollowed(
  command: keyof typeof UNFOLLOWED,
  settings: LogSettings,
): void {
  for (const [name, isGiven] of Object.entries<Options[string]>(UNFOLLOWED[command])) {
    if (isGiven(settings)) die(`${name} is not supported by 'git ${command}'`);
  }
}
