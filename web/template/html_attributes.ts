/**
 * The kinds of attributes, for templates and JSX: those of the HTML standard's index of attributes,
 * some obsolete ones, and the names that scripts give the same meanings. All names are in lower case.
 */

/** The kind of an attribute's value. */
export type AttributeKind =
  | "plain"
  | "url"
  | "urlList"
  | "srcset"
  | "time"
  | "js"
  | "css"
  | "srcdoc"
  | "metaContent"
  | "animation"
  | "scriptType"
  | "forbidden";

const URL_ATTRIBUTES = [
  "action",
  "archive",
  "background",
  "cite",
  "classid",
  "codebase",
  "data",
  "formaction",
  "href",
  "icon",
  "itemid",
  "longdesc",
  "manifest",
  "poster",
  "profile",
  "src",
  "xmlns",
];

/** The starts of the names of events, with the four that Datastar adds. */
const EVENTS = [
  ...["abort", "after", "animation", "auth", "aux", "before", "blur", "cancel", "change"],
  ...["click", "close", "complete", "context", "copy", "cut", "dblclick", "drag", "drop"],
  ...["ended", "error", "fail", "focus", "input", "invalid", "key", "load", "message", "mouse"],
  ...["open", "paste", "pause", "play", "pointer", "ready", "reset", "resize", "scroll"],
  ...["select", "submit", "success", "toggle", "touch", "transition", "unload", "wheel"],
  ...["intersect", "interval", "raf", "signal"],
].join("|");

/** The handlers of htmx, Alpine, Vue and Datastar. */
const LIBRARY_HANDLER = /^(?:data-on:|(?:data-)?(?:hx|x|v)-on(?![a-z])|@)/;
/** `data-onclick` and `data-on-click` are handlers that a script runs, but `data-on-sale` is text. */
const DATA_HANDLER = new RegExp(`^data-on-?(?:${EVENTS})`);
/** Browsers keep adding events, so any name that begins with `on` is a handler, except these words. */
const HANDLER = "on(?!(?:boarding|ce|e|going|line|ly)(?![a-z])).*";
/** A name with the word `src`, `url` or `uri`, but not `data-security`. */
const DATA_URL = /^data-(?:.*(?:src|ur[il])s?(?![a-z])|(?:.*-)?(?:src|url))/;

interface AttributeRule {
  readonly kind: AttributeKind;
  readonly name: RegExp;
  /** The elements on which the name has that meaning; by default all. */
  readonly element?: RegExp;
}

/** A prefix such as `xlink:` in SVG, or that of a framework's binding, if the name has one. */
const NAMESPACE = "(?!data-)[^:]*:|(?!.*:)";

/** Matches the names in any namespace. */
function named(names: string): RegExp {
  return new RegExp(`^(?:${NAMESPACE})(?:${names})$`);
}

/** Also matches `data-NAME`, whose value scripts tend to move to `NAME`, as lazy loaders do. */
function namedOrDeferred(names: string): RegExp {
  return new RegExp(`^(?:data-|${NAMESPACE})(?:${names})$`);
}

/** The attributes whose values are more than text. The first rule that matches applies. */
const ATTRIBUTE_RULES: readonly AttributeRule[] = [
  { kind: "url", name: /^xmlns:/ },
  { kind: "js", name: named(HANDLER) },
  { kind: "js", name: LIBRARY_HANDLER },
  { kind: "js", name: DATA_HANDLER },
  { kind: "css", name: namedOrDeferred("style") },
  { kind: "srcset", name: namedOrDeferred("srcset|imagesrcset") },
  { kind: "srcdoc", name: namedOrDeferred("srcdoc") },
  { kind: "url", name: namedOrDeferred(URL_ATTRIBUTES.join("|")) },
  { kind: "url", name: DATA_URL },
  { kind: "urlList", name: namedOrDeferred("ping") },
  { kind: "time", name: /^datetime$/ },
  // These change what other attributes mean.
  { kind: "forbidden", name: named("http-equiv|attributename") },
  { kind: "metaContent", name: named("content"), element: /^meta$/ },
  { kind: "scriptType", name: named("type|language"), element: /^script$/ },
  {
    kind: "animation",
    name: named("to|from|by|values"),
    element: /^(?:set|animate|animatemotion|animatetransform)$/,
  },
];

/** Returns the kind of the value of `name` on `element`. Both are in lower case. */
export function attributeKind(element: string, name: string): AttributeKind {
  const applies = (rule: AttributeRule) =>
    rule.name.test(name) && (rule.element?.test(element) ?? true);
  return ATTRIBUTE_RULES.find(applies)?.kind ?? "plain";
}

/** The boolean attributes of all elements. */
const GLOBAL_BOOLEANS: ReadonlySet<string> = new Set(["autofocus", "inert", "itemscope"]);

/** The boolean attributes of some elements. A custom element gives these names its own meanings. */
const BOOLEANS: ReadonlySet<string> = new Set([
  "allowfullscreen",
  "alpha",
  "async",
  "autoplay",
  "checked",
  "controls",
  "default",
  "defer",
  "disabled",
  "formnovalidate",
  "ismap",
  "loop",
  "multiple",
  "muted",
  "nomodule",
  "novalidate",
  "open",
  "playsinline",
  "readonly",
  "required",
  "reversed",
  "selected",
  "shadowrootclonable",
  "shadowrootcustomelementregistry",
  "shadowrootdelegatesfocus",
  "shadowrootserializable",
]);

/** Whether an attribute's presence turns it on, whatever its value. */
export function isBooleanAttribute(element: string, name: string): boolean {
  return GLOBAL_BOOLEANS.has(name) || (BOOLEANS.has(name) && !element.includes("-"));
}

const GLOBAL_WORDS =
  /^(?:aria-.*|data-.*|contenteditable|draggable|spellcheck|writingsuggestions)$/;

const WORDS: ReadonlySet<string> = new Set([
  "value",
  // MathML Core
  ...["accent", "accentunder", "displaystyle", "fence", "largeop", "movablelimits", "separator"],
  ...["stretchy", "symmetric"],
  // SVG
  ...["externalresourcesrequired", "focusable", "preservealpha"],
]);

/** Whether an attribute takes the words `true` and `false`, and means something else without them. */
export function takesWords(element: string, name: string): boolean {
  return GLOBAL_WORDS.test(name) || (WORDS.has(name) && !element.includes("-"));
}

/** The elements after whose start tag a browser drops a line break (HTML, section 13.2.6.4.7). */
export const DROPS_FIRST_NEWLINE: ReadonlySet<string> = new Set(["listing", "pre", "textarea"]);

/** Returns content of such an element with one more line break at its start, if it has one there. */
export function keepFirstNewline(html: string): string {
  return html.startsWith("\n") || html.startsWith("\r") ? `\n${html}` : html;
}
