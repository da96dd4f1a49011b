/** The attributes that all elements share, from the HTML standard's index of attributes. */
import type { SafeContent } from "../template/safe_content.ts";

/** Makes each attribute optional. `null` and `undefined` leave an attribute out. */
export type Optional<Attributes> = {
  [Name in keyof Attributes]?: Attributes[Name] | null | undefined;
};

/** A number, or its digits. */
export type Numeric = number | `${number}`;

/** An address. A scheme other than `http`, `https`, `mailto` and `tel` needs `safeUrl()`. */
export type Url = string | URL | SafeContent;

/** An instance of a class of `Temporal`, for compilers with or without its declarations. */
export type TemporalValue = { readonly [Symbol.toStringTag]: `Temporal.${string}` };

/** CSS properties, in camel case or with hyphens. A number is in pixels where a length is due. */
export type Style = Readonly<
  Record<string, string | number | SafeContent | false | null | undefined>
>;

/** The events that any element can handle. */
export type ElementEvent =
  | "abort"
  | "animationend"
  | "animationiteration"
  | "animationstart"
  | "auxclick"
  | "beforeinput"
  | "beforematch"
  | "beforetoggle"
  | "blur"
  | "cancel"
  | "canplay"
  | "canplaythrough"
  | "change"
  | "click"
  | "close"
  | "command"
  | "contextlost"
  | "contextmenu"
  | "contextrestored"
  | "copy"
  | "cuechange"
  | "cut"
  | "dblclick"
  | "drag"
  | "dragend"
  | "dragenter"
  | "dragleave"
  | "dragover"
  | "dragstart"
  | "drop"
  | "durationchange"
  | "emptied"
  | "ended"
  | "error"
  | "focus"
  | "formdata"
  | "input"
  | "invalid"
  | "keydown"
  | "keypress"
  | "keyup"
  | "load"
  | "loadeddata"
  | "loadedmetadata"
  | "loadstart"
  | "mousedown"
  | "mouseenter"
  | "mouseleave"
  | "mousemove"
  | "mouseout"
  | "mouseover"
  | "mouseup"
  | "paste"
  | "pause"
  | "play"
  | "playing"
  | "pointercancel"
  | "pointerdown"
  | "pointerenter"
  | "pointerleave"
  | "pointermove"
  | "pointerout"
  | "pointerover"
  | "pointerup"
  | "progress"
  | "ratechange"
  | "reset"
  | "resize"
  | "scroll"
  | "scrollend"
  | "securitypolicyviolation"
  | "seeked"
  | "seeking"
  | "select"
  | "slotchange"
  | "stalled"
  | "submit"
  | "suspend"
  | "timeupdate"
  | "toggle"
  | "touchcancel"
  | "touchend"
  | "touchmove"
  | "touchstart"
  | "transitionend"
  | "volumechange"
  | "waiting"
  | "wheel";

/** The events of the window, which `<body>` handles. */
export type WindowEvent =
  | "afterprint"
  | "beforeprint"
  | "beforeunload"
  | "hashchange"
  | "languagechange"
  | "message"
  | "messageerror"
  | "offline"
  | "online"
  | "pagehide"
  | "pagereveal"
  | "pageshow"
  | "pageswap"
  | "popstate"
  | "rejectionhandled"
  | "storage"
  | "unhandledrejection"
  | "unload";

/** Event handlers, whose code must come from `safeJs()`. */
export type Handlers<Event extends string> = Record<`on${Event}`, SafeContent>;

/** The attributes of every element. TypeScript allows any name with a hyphen, such as `data-id`. */
export type GlobalAttributes = Handlers<ElementEvent> & {
  accesskey: string;
  autocapitalize: "on" | "off" | "none" | "sentences" | "words" | "characters";
  autocorrect: "on" | "off";
  autofocus: boolean;
  class: string | false;
  className: string | false;
  contenteditable: boolean | "true" | "false" | "plaintext-only";
  dir: "ltr" | "rtl" | "auto";
  draggable: boolean | "true" | "false";
  enterkeyhint: "enter" | "done" | "go" | "next" | "previous" | "search" | "send";
  exportparts: string;
  hidden: boolean | "until-found";
  id: string | number;
  inert: boolean;
  inputmode: "none" | "text" | "tel" | "email" | "url" | "numeric" | "decimal" | "search";
  is: string;
  itemid: Url;
  itemprop: string;
  itemref: string;
  itemscope: boolean;
  itemtype: string;
  key: unknown;
  lang: string;
  nonce: string;
  part: string;
  popover: boolean | "auto" | "manual" | "hint";
  role: string;
  slot: string;
  spellcheck: boolean | "true" | "false";
  style: string | Style | SafeContent;
  tabindex: Numeric;
  title: string;
  translate: "yes" | "no";
  writingsuggestions: boolean | "true" | "false";
};
