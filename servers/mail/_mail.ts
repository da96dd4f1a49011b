import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { decodeWords } from "./_decode.ts";
import { type MailAddress, parseAddresses } from "./_fields.ts";
import { linksInText, readHtml } from "./_html.ts";
import { LongText } from "./_long_text.ts";
import { type Field, Part, valuesOf, withoutBrackets } from "./_mime.ts";
import { isAttached, isText, PRODUCTS } from "./products/products.ts";

/** The client's statements about a message in SMTP. */
export interface Envelope {
  /** The sender; empty for a bounce. */
  readonly from: string;
  readonly to: readonly string[];
  /** The name that the client gave itself. */
  readonly clientName: string;
  readonly clientAddress: string;
  /** The user that it logged in as; empty without a login. */
  readonly username: string;
}

/** The facts about a stored message that are kept in memory. */
export interface Entry {
  /** It grows with each message, and begins at 1 in an empty store. */
  readonly number: number;
  readonly id: string;
  readonly receivedMs: number;
  readonly sizeBytes: number;
  readonly isRead: boolean;
  readonly tags: readonly string[];
}

const CONTENT_ID_URL = /\bcid:([^\s"'<>)]+)/gi;
/** Bounds the growth of HTML that names one large image many times. */
const MAX_ADDED_LENGTH = 2 ** 25;

/** The fields that hold mailboxes. */
export type AddressField = "from" | "to" | "cc" | "bcc" | "reply-to";

/** The part that a whole message and its summary share. */
export class MailHeader {
  readonly entry: Entry;
  readonly envelope: Envelope;
  readonly #fields: readonly Field[];

  constructor(entry: Entry, envelope: Envelope, fields: readonly Field[]) {
    this.entry = entry;
    this.envelope = envelope;
    this.#fields = fields;
  }

  /** Returns the values of the fields with a name, as they were sent. */
  values(name: AddressField | "subject" | "message-id" | "return-path"): string[] {
    return valuesOf(this.#fields, name);
  }

  get subject(): string {
    return decodeWords(this.values("subject")[0] ?? "");
  }

  /** Its `Message-ID` without the angle brackets, if it has one. */
  get messageId(): string | undefined {
    return withoutBrackets(this.values("message-id")[0] ?? "") || undefined;
  }

  /** Returns the mailboxes of all fields with a name. */
  addresses(name: AddressField): MailAddress[] {
    return this.values(name).flatMap(parseAddresses);
  }

  /** Returns the envelope's recipients that neither `To` nor `Cc` names. */
  blindCopies(): MailAddress[] {
    const named = [...this.addresses("to"), ...this.addresses("cc")];
    const visible = new Set(named.map(({ address }) => address.toLowerCase()));
    const hidden = this.envelope.to.filter((address) => !visible.has(address.toLowerCase()));
    return hidden.map((address) => ({ name: "", address }));
  }

  /** Returns the mailboxes of some fields as text. `bcc` includes the blind copies. */
  addressLine(...names: AddressField[]): string {
    const blind = names.includes("bcc") ? this.blindCopies() : [];
    return formatAddresses([...names.flatMap((name) => this.addresses(name)), ...blind]);
  }
}

/** A stored message, as a mail program would show it. */
export class Mail extends MailHeader {
  readonly root: Part;
  /** The ways in which it is malformed, each a sentence. */
  readonly defects: readonly string[];
  readonly textPart: Part | undefined;
  readonly htmlPart: Part | undefined;
  /** The plain parts that are read one after the other. `textPart` is the first. */
  readonly #textParts: readonly Part[];
  /** All other parts: attachments, inline images and further alternatives. */
  readonly files: readonly Part[];

  constructor(entry: Entry, envelope: Envelope, source: Uint8Array) {
    const { root, defects } = Part.parse(source);
    super(entry, envelope, root.fields);
    this.root = root;
    this.defects = defects;

    const leaves = this.root.leaves();
    const shown = leaves.filter((part) => !isAttached(part));
    const plain = shown.filter(({ type }) => type === "text/plain");
    this.#textParts = root.type === "multipart/alternative" ? plain.slice(0, 1) : plain;
    this.textPart = plain[0];
    this.htmlPart = shown.find(({ type }) => type === "text/html");

    const unnamed = this.#textParts.filter(({ filename }) => filename === "");
    const bodies = new Set([this.textPart, this.htmlPart, ...unnamed]);
    this.files = leaves.filter((part) => !bodies.has(part));
  }

  /** Returns the part without children that has an ID. */
  findPart(id: string): Part | undefined {
    return this.root.leaves().find((part) => part.id === id);
  }

  /** Returns its HTML, which may be empty. */
  html(): LongText {
    return this.htmlPart?.text() ?? LongText.EMPTY;
  }

  /** Returns its HTML with another URL for each `cid:` of an inline image (RFC 2392). */
  htmlWith(urlOf: (image: Part) => string): LongText {
    const images = new Map(this.files.map((part) => [part.contentId, part]));
    const urls = new Map<Part, string>();

    return new LongText(() => {
      let addedLength = 0;
      const replace = (original: string, id: string): string => {
        const image = images.get(id) ?? images.get(id.replaceAll("%40", "@"));
        if (image === undefined || addedLength > MAX_ADDED_LENGTH) return original;
        const url = getOrInsert(urls, image, () => urlOf(image));
        addedLength += url.length;
        return url;
      };
      return this.html().map((piece) => piece.replace(CONTENT_ID_URL, replace));
    });
  }

  /** Returns its plain parts with a separator between them, or else the text of its HTML. */
  text(separator = "\n"): LongText {
    return joinTexts(this.#textParts, separator) ?? readHtml(this.html());
  }

  /** Returns the targets of the links in its HTML, and then the URLs in its text, each once. */
  links(): string[] {
    const links = new Set<string>();
    for (const _ of readHtml(this.html(), (target) => links.add(target)));
    for (const piece of this.textPart ? this.text() : []) {
      for (const url of linksInText(piece)) links.add(url);
    }
    return [...links];
  }
}

/** Returns the texts of some parts as one, or undefined if there are none. */
export function joinTexts(parts: readonly Part[], separator: string): LongText | undefined {
  if (parts.length === 0) return undefined;
  return new LongText(function* () {
    for (const [index, part] of parts.entries()) {
      if (index > 0) yield separator;
      yield* part.text();
    }
  });
}

/** Tells whether a part has a file name or a `Content-ID`. Mailpit lists no other. */
export function isNamed({ filename, contentId }: Part): boolean {
  return filename !== "" || contentId !== "";
}

/** Sorts a message's files as Mailpit does, whose lists and searches the inbox shares. */
export function sortFiles({ files }: Mail): { attachments: Part[]; inline: Part[] } {
  const { isAttachment } = PRODUCTS.mailpit;
  const others = files.filter((part) => !isAttachment(part) && isNamed(part));
  return {
    attachments: files.filter(isAttachment),
    inline: others.filter((part) => !isText(part) || part.disposition.value === "inline"),
  };
}

/** Tells whether a file is shown within the message, and not offered beside it. */
export function isInline({ disposition, contentId }: Part): boolean {
  return disposition.value === "inline" || (disposition.value === "" && contentId !== "");
}

/** Returns a part as a `data:` URL. */
export function dataUrlOf(part: Part): string {
  return `data:${part.type};base64,${part.content().toString("base64")}`;
}

/** Writes mailboxes as people read them: `Ada <ada@example.com>, bob@example.com`. */
export function formatAddresses(addresses: readonly MailAddress[]): string {
  return addresses.map(({ name, address }) => name ? `${name} <${address}>` : address).join(", ");
}

/** Tells whether a text has another in it, in upper or lower case. */
export function contains(text: string | LongText, wanted: string): boolean {
  const lower = (piece: string) => piece.toLowerCase();
  return (typeof text === "string" ? lower(text) : text.map(lower)).includes(lower(wanted));
}
