/** Drives a headless Chromium over the DevTools protocol, for tests. */

import { findProgram } from "./programs.ts";

const NAMES = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];

/** Chromium's features that cost much of a start or of a navigation, and that no page needs. */
const DISABLED_FEATURES = [
  "WebUIOmniboxPopup",
  "WebUIOmniboxAimPopup",
  "SpareRendererForSitePerProcess",
  "RenderDocument",
  "BackForwardCache",
];

/** Even a headless browser draws its own tabs and toolbar, which can cost more than the page. */
const FRUGAL_FLAGS = [
  "--no-startup-window",
  "--kiosk",
  "--wm-window-animations-disabled",
  "--animation-duration-scale=0",
  "--force-prefers-reduced-motion",
  "--disable-extensions",
  "--enable-features=NetworkServiceInProcess2",
  `--disable-features=${DISABLED_FEATURES.join()}`,
];

/** The longest pause between two looks at a page. Each look wakes three processes. */
const MAX_PAUSE_MS = 200;

/** Path of a Chromium on this machine, or undefined. */
export function findChromium(): string | undefined {
  return NAMES.map(findProgram).find(Boolean);
}

interface Message {
  id?: number;
  sessionId?: string;
  method?: string;
  params?: Record<string, unknown>;
  result?: Record<string, unknown>;
  error?: { message: string };
}

/** A running browser; disposing of it ends its process and removes its profile. */
export class Chromium implements AsyncDisposable {
  readonly #process: Deno.ChildProcess;
  readonly #profile: string;
  readonly #socket: WebSocket;
  readonly #drained: Promise<void>;
  readonly #waiting = new Map<number, PromiseWithResolvers<Record<string, unknown>>>();
  readonly listeners = new Set<(message: Message) => void>();
  #nextId = 1;

  private constructor(
    process: Deno.ChildProcess,
    profile: string,
    socket: WebSocket,
    drained: Promise<void>,
  ) {
    this.#process = process;
    this.#profile = profile;
    this.#socket = socket;
    this.#drained = drained;
    socket.onmessage = (event) => this.#receive(JSON.parse(event.data));
  }

  /** Starts a browser; `rules` map host names to addresses: `"MAP a.example 127.0.0.1"`. `quic` has the flags for HTTP/3. */
  static async launch(
    executable: string,
    rules?: string,
    quic = ["--disable-quic"],
  ): Promise<Chromium> {
    const profile = await Deno.makeTempDir();
    const process = new Deno.Command(executable, {
      args: [
        "--headless",
        // Chromium has no sandbox for root.
        ...(Deno.uid() === 0 ? ["--no-sandbox"] : []),
        "--disable-gpu",
        ...quic,
        "--no-first-run",
        "--disable-background-networking",
        "--disable-component-update",
        "--disable-sync",
        "--disable-dev-shm-usage",
        ...FRUGAL_FLAGS,
        ...(rules === undefined ? [] : [`--host-resolver-rules=${rules}`]),
        "--remote-debugging-port=0",
        `--user-data-dir=${profile}`,
      ],
      stdin: "null",
      stdout: "null",
      stderr: "piped",
    }).spawn();
    const { promise: address, resolve, reject } = Promise.withResolvers<string>();
    const drained = (async () => {
      let text = "";
      const decoder = new TextDecoder();
      for await (const chunk of process.stderr) {
        if (text.length > 100_000) continue;
        text += decoder.decode(chunk, { stream: true });
        const match = /DevTools listening on (ws:\S+)\n/.exec(text);
        if (match !== null) resolve(match[1]!);
      }
      reject(new Error(`Chromium did not start: ${text}`));
    })();
    const socket = new WebSocket(await address);
    await new Promise((opened, failed) => {
      socket.onopen = opened;
      socket.onerror = failed;
    });
    return new Chromium(process, profile, socket, drained);
  }

  #receive(message: Message): void {
    if (message.id === undefined) {
      for (const listener of this.listeners) listener(message);
      return;
    }
    const waiting = this.#waiting.get(message.id);
    this.#waiting.delete(message.id);
    if (message.error !== undefined) waiting?.reject(new Error(message.error.message));
    else waiting?.resolve(message.result ?? {});
  }

  // deno-lint-ignore no-explicit-any
  send(method: string, params: object = {}, sessionId?: string): Promise<any> {
    const id = this.#nextId++;
    const waiting = Promise.withResolvers<Record<string, unknown>>();
    this.#waiting.set(id, waiting);
    this.#socket.send(JSON.stringify({ id, method, params, sessionId }));
    return waiting.promise;
  }

  /** Opens `url` in a window of this size. */
  async open(url: string, width: number, height: number, isDark = false): Promise<Page> {
    // A tab behind another is hidden, and the console's pages then stop their updates.
    const target = { url: "about:blank", newWindow: true };
    const { targetId } = await this.send("Target.createTarget", target);
    const { sessionId } = await this.send("Target.attachToTarget", { targetId, flatten: true });
    const page = new Page(this, sessionId, targetId);
    for (const domain of ["Page", "Runtime", "Log"]) await page.send(`${domain}.enable`);
    await page.resize(width, height);
    await page.setDark(isDark);
    await page.navigate(url);
    return page;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#socket.onclose = resolve);
    await this.send("Browser.close").catch(() => {});
    await closed;
    await this.#process.status;
    await this.#drained.catch(() => {});
    // Helpers of the browser may write into the profile for a moment longer.
    for (let attempt = 0; attempt < 20; attempt++) {
      try {
        await Deno.remove(this.#profile, { recursive: true });
        return;
      } catch {
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }
  }
}

/** One page of a {@linkcode Chromium}. */
export class Page {
  /** Errors and warnings that the page logged: exceptions, refused loads, broken policies. */
  readonly problems: string[] = [];

  constructor(
    readonly browser: Chromium,
    readonly sessionId: string,
    readonly targetId: string,
  ) {
    browser.listeners.add((message) => {
      if (message.sessionId !== sessionId) return;
      const text = JSON.stringify(message.params);
      if (message.method === "Runtime.exceptionThrown") this.problems.push(text);
      if (message.method === "Log.entryAdded") {
        const { level } = message.params?.entry as { level: string };
        if (level === "error" || level === "warning") this.problems.push(text);
      }
    });
  }

  // deno-lint-ignore no-explicit-any
  send(method: string, params: object = {}): Promise<any> {
    return this.browser.send(method, params, this.sessionId);
  }

  /** Gives the window another size; below 600 pixels it is a phone's. */
  async resize(width: number, height: number): Promise<void> {
    const mobile = width < 600;
    const metrics = { width, height, deviceScaleFactor: 1, mobile };
    await this.send("Emulation.setDeviceMetricsOverride", metrics);
  }

  /** Has the system prefer dark colours, or light ones. */
  async setDark(isDark: boolean): Promise<void> {
    const features = [{ name: "prefers-color-scheme", value: isDark ? "dark" : "light" }];
    await this.send("Emulation.setEmulatedMedia", { features });
  }

  /** Goes to `url`, and waits until everything is there. */
  async navigate(url: string): Promise<void> {
    await this.evaluate("window.isOld = true");
    await this.send("Page.navigate", { url });
    await this.waitFor("!window.isOld");
  }

  /** The value of a JavaScript expression in the page. */
  // deno-lint-ignore no-explicit-any
  async evaluate(expression: string): Promise<any> {
    const { result, exceptionDetails } = await this.send("Runtime.evaluate", {
      expression,
      returnByValue: true,
      awaitPromise: true,
    });
    if (exceptionDetails !== undefined) throw new Error(JSON.stringify(exceptionDetails));
    return result.value;
  }

  /** Waits until the page has run its scripts and an expression is true. */
  async waitFor(expression: string, timeoutMs = 120_000): Promise<void> {
    const end = Date.now() + timeoutMs;
    const condition = `document.readyState === "complete" && (${expression})`;
    for (let looks = 1; !(await this.evaluate(condition).catch(() => false)); looks++) {
      if (Date.now() > end) throw new Error(`Timed out waiting for ${expression}`);
      await new Promise((resolve) => setTimeout(resolve, Math.min(looks * 50, MAX_PAUSE_MS)));
    }
  }

  /** Waits until an expression has a value. */
  waitForValue(expression: string, expected: string | number): Promise<void> {
    return this.waitFor(`(${expression}) === ${JSON.stringify(expected)}`);
  }

  /** A PNG of the window, or of the whole page. */
  async screenshot(wholePage = false): Promise<Uint8Array<ArrayBuffer>> {
    const { data } = await this.send("Page.captureScreenshot", {
      captureBeyondViewport: wholePage,
      ...(wholePage
        ? {
          clip: {
            x: 0,
            y: 0,
            width: await this.evaluate("document.documentElement.clientWidth"),
            height: await this.evaluate("document.documentElement.scrollHeight"),
            scale: 1,
          },
        }
        : {}),
    });
    return Uint8Array.from(atob(data), (char) => char.charCodeAt(0));
  }

  /** Presses and releases a key. */
  async press(key: string): Promise<void> {
    const code = { Tab: 9, Enter: 13, ArrowLeft: 37, ArrowRight: 39 }[key] ?? 0;
    const text = key === "Enter" ? "\r" : undefined;
    const parameters = { key, code: key, windowsVirtualKeyCode: code, text };
    await this.send("Input.dispatchKeyEvent", { type: "keyDown", ...parameters });
    await this.send("Input.dispatchKeyEvent", { type: "keyUp", ...parameters });
  }
}
