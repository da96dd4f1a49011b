/** The elements of HTML and their attributes, from the standard's indexes of both. */
import type { SafeContent } from "../template/safe_content.ts";
import type {
  GlobalAttributes,
  Handlers,
  Numeric,
  Optional,
  TemporalValue,
  Url,
  WindowEvent,
} from "./attribute_types.ts";
import type { Child } from "./types.ts";

/** The props of an element with these attributes and this content. */
type Tag<Attributes = unknown, Content = Child> = Optional<GlobalAttributes & Attributes> & {
  children?: Content;
};

/** The props of an element without content. */
type VoidTag<Attributes = unknown> = Tag<Attributes, never>;

/** The content of `<style>`. A string is a value, so the rules around it need `safeCss()`. */
type Code = Exclude<Child, string | Iterable<Child>> | readonly Child[];

/** The content of `<script>`. An object is written as JSON. */
type Script = Code | object;

/** The credentials of a request to another origin. */
type CrossOrigin = boolean | "" | "anonymous" | "use-credentials";

/** The priority of a download. */
type Priority = "high" | "low" | "auto";

/** The way in which a form is submitted. */
type FormMethod = "get" | "post" | "dialog" | "GET" | "POST";

/** The format of a form's body. */
type FormEncoding = "application/x-www-form-urlencoded" | "multipart/form-data" | "text/plain";

/** The part of the address that a request reveals. */
type ReferrerPolicy =
  | "no-referrer"
  | "no-referrer-when-downgrade"
  | "origin"
  | "origin-when-cross-origin"
  | "same-origin"
  | "strict-origin"
  | "strict-origin-when-cross-origin"
  | "unsafe-url";

/** The kinds of `<input>`. */
type InputType =
  | "button"
  | "checkbox"
  | "color"
  | "date"
  | "datetime-local"
  | "email"
  | "file"
  | "hidden"
  | "image"
  | "month"
  | "number"
  | "password"
  | "radio"
  | "range"
  | "reset"
  | "search"
  | "submit"
  | "tel"
  | "text"
  | "time"
  | "url"
  | "week";

/** The attributes of `<a>` and `<area>`. */
type Hyperlink = {
  download: string | boolean;
  href: Url;
  ping: Url;
  referrerpolicy: ReferrerPolicy;
  rel: string;
  target: string;
};

/** The attributes of every form control. */
type Control = {
  disabled: boolean;
  form: string;
  name: string;
};

/** The attributes of a control that can submit a form or open a popover. */
type Submitter = {
  formaction: Url;
  formenctype: FormEncoding;
  formmethod: FormMethod;
  formnovalidate: boolean;
  formtarget: string;
  popovertarget: string;
  popovertargetaction: "toggle" | "show" | "hide";
};

/** The attributes of a control that takes text. */
type TextField = {
  autocomplete: string;
  dirname: string;
  maxlength: Numeric;
  minlength: Numeric;
  placeholder: string;
  readonly: boolean;
  required: boolean;
};

/** The attributes of `<audio>` and `<video>`. */
type Media = {
  autoplay: boolean;
  controls: boolean;
  crossorigin: CrossOrigin;
  loop: boolean;
  muted: boolean;
  preload: "none" | "metadata" | "auto";
  src: Url;
};

/** The attributes of a table cell. */
type Cell = {
  colspan: Numeric;
  headers: string;
  rowspan: Numeric;
};

/** The attributes of `<ins>` and `<del>`. */
type Edit = {
  cite: Url;
  datetime: string | Date | TemporalValue;
};

/**
 * The props of each element of HTML.
 *
 * @internal
 */
export type HtmlElements = {
  a: Tag<Hyperlink & { hreflang: string; type: string }>;
  abbr: Tag;
  address: Tag;
  area: VoidTag<
    Hyperlink & { alt: string; coords: string; shape: "circle" | "default" | "poly" | "rect" }
  >;
  article: Tag;
  aside: Tag;
  audio: Tag<Media>;
  b: Tag;
  base: VoidTag<{ href: Url; target: string }>;
  bdi: Tag;
  bdo: Tag;
  blockquote: Tag<{ cite: Url }>;
  body: Tag<Handlers<WindowEvent>>;
  br: VoidTag;
  button: Tag<
    Control & Submitter & {
      command: string;
      commandfor: string;
      type: "submit" | "reset" | "button";
      value: string | number;
    }
  >;
  canvas: Tag<{ height: Numeric; width: Numeric }>;
  caption: Tag;
  cite: Tag;
  code: Tag;
  col: VoidTag<{ span: Numeric }>;
  colgroup: Tag<{ span: Numeric }>;
  data: Tag<{ value: string | number }>;
  datalist: Tag;
  dd: Tag;
  del: Tag<Edit>;
  details: Tag<{ name: string; open: boolean }>;
  dfn: Tag;
  dialog: Tag<{ closedby: "any" | "closerequest" | "none"; open: boolean }>;
  div: Tag;
  dl: Tag;
  dt: Tag;
  em: Tag;
  embed: VoidTag<{
    height: Numeric;
    src: Url;
    type: string;
    width: Numeric;
  }>;
  fieldset: Tag<Control>;
  figcaption: Tag;
  figure: Tag;
  footer: Tag;
  form: Tag<{
    "accept-charset": string;
    action: Url;
    autocomplete: "on" | "off";
    enctype: FormEncoding;
    method: FormMethod;
    name: string;
    novalidate: boolean;
    rel: string;
    target: string;
  }>;
  h1: Tag;
  h2: Tag;
  h3: Tag;
  h4: Tag;
  h5: Tag;
  h6: Tag;
  head: Tag;
  header: Tag;
  hgroup: Tag;
  hr: VoidTag;
  html: Tag<{ xmlns: string }>;
  i: Tag;
  iframe: Tag<{
    allow: string;
    allowfullscreen: boolean;
    height: Numeric;
    loading: "lazy" | "eager";
    name: string;
    referrerpolicy: ReferrerPolicy;
    sandbox: string;
    src: Url;
    srcdoc: string | SafeContent;
    width: Numeric;
  }>;
  img: VoidTag<{
    alt: string;
    crossorigin: CrossOrigin;
    decoding: "sync" | "async" | "auto";
    fetchpriority: Priority;
    height: Numeric;
    ismap: boolean;
    loading: "lazy" | "eager";
    referrerpolicy: ReferrerPolicy;
    sizes: string;
    src: Url;
    srcset: string | SafeContent;
    usemap: string;
    width: Numeric;
  }>;
  input: VoidTag<
    Control & Submitter & TextField & {
      accept: string;
      alpha: boolean;
      alt: string;
      capture: "user" | "environment";
      checked: boolean;
      colorspace: "limited-srgb" | "display-p3";
      height: Numeric;
      list: string;
      max: string | number | TemporalValue;
      min: string | number | TemporalValue;
      multiple: boolean;
      pattern: string;
      size: Numeric;
      src: Url;
      step: Numeric | "any";
      type: InputType;
      value: string | number | TemporalValue;
      width: Numeric;
    }
  >;
  ins: Tag<Edit>;
  kbd: Tag;
  label: Tag<{ for: string; htmlFor: string }>;
  legend: Tag;
  li: Tag<{ value: Numeric }>;
  link: VoidTag<{
    as: string;
    blocking: "render";
    color: string;
    crossorigin: CrossOrigin;
    disabled: boolean;
    fetchpriority: Priority;
    href: Url;
    hreflang: string;
    imagesizes: string;
    imagesrcset: string | SafeContent;
    integrity: string;
    media: string;
    referrerpolicy: ReferrerPolicy;
    rel: string;
    sizes: string;
    type: string;
  }>;
  main: Tag;
  map: Tag<{ name: string }>;
  mark: Tag;
  menu: Tag;
  meta: VoidTag<{
    charset: string;
    content: string | number | SafeContent;
    "http-equiv": string;
    media: string;
    name: string;
    property: string;
  }>;
  meter: Tag<{
    high: Numeric;
    low: Numeric;
    max: Numeric;
    min: Numeric;
    optimum: Numeric;
    value: Numeric;
  }>;
  nav: Tag;
  noscript: Tag;
  object: Tag<{
    data: Url;
    form: string;
    height: Numeric;
    name: string;
    type: string;
    width: Numeric;
  }>;
  ol: Tag<{ reversed: boolean; start: Numeric; type: "1" | "a" | "A" | "i" | "I" }>;
  optgroup: Tag<{ disabled: boolean; label: string }>;
  option: Tag<{
    disabled: boolean;
    label: string;
    selected: boolean;
    value: string | number;
  }>;
  output: Tag<{
    for: string;
    form: string;
    htmlFor: string;
    name: string;
  }>;
  p: Tag;
  picture: Tag;
  pre: Tag;
  progress: Tag<{ max: Numeric; value: Numeric }>;
  q: Tag<{ cite: Url }>;
  rp: Tag;
  rt: Tag;
  ruby: Tag;
  s: Tag;
  samp: Tag;
  script: Tag<{
    async: boolean;
    blocking: "render";
    crossorigin: CrossOrigin;
    defer: boolean;
    fetchpriority: Priority;
    integrity: string;
    nomodule: boolean;
    referrerpolicy: ReferrerPolicy;
    src: Url;
    type: string;
  }, Script>;
  search: Tag;
  section: Tag;
  select: Tag<
    Control & {
      autocomplete: string;
      multiple: boolean;
      required: boolean;
      size: Numeric;
    }
  >;
  selectedcontent: Tag;
  slot: Tag<{ name: string }>;
  small: Tag;
  source: VoidTag<{
    height: Numeric;
    media: string;
    sizes: string;
    src: Url;
    srcset: string | SafeContent;
    type: string;
    width: Numeric;
  }>;
  span: Tag;
  strong: Tag;
  style: Tag<{ blocking: "render"; media: string }, Code>;
  sub: Tag;
  summary: Tag;
  sup: Tag;
  table: Tag;
  tbody: Tag;
  td: Tag<Cell>;
  template: Tag<{
    shadowrootclonable: boolean;
    shadowrootdelegatesfocus: boolean;
    shadowrootmode: "open" | "closed";
    shadowrootserializable: boolean;
  }>;
  textarea: Tag<Control & TextField & { cols: Numeric; rows: Numeric; wrap: "soft" | "hard" }>;
  tfoot: Tag;
  th: Tag<Cell & { abbr: string; scope: "row" | "col" | "rowgroup" | "colgroup" }>;
  thead: Tag;
  time: Tag<{ datetime: string | Date | TemporalValue }>;
  title: Tag;
  tr: Tag;
  track: VoidTag<{
    default: boolean;
    kind: "subtitles" | "captions" | "descriptions" | "chapters" | "metadata";
    label: string;
    src: Url;
    srclang: string;
  }>;
  u: Tag;
  ul: Tag;
  var: Tag;
  video: Tag<
    Media & {
      height: Numeric;
      playsinline: boolean;
      poster: Url;
      width: Numeric;
    }
  >;
  wbr: VoidTag;
};
