/**
 * Creates responses whose body is already in memory. Node wraps every body in a stream, which costs more than the rest
 * of a request over a session. These responses create the stream only if the caller needs more than `text()`.
 */

const BODY_MEMBERS = ["body", "bodyUsed", "arrayBuffer", "blob", "bytes", "clone", "formData", "json"];

export class TextResponse extends Response {
  readonly #text: string;
  #isRead = false;
  #ordinary: Response | undefined;

  constructor(text: string, init: ResponseInit) {
    super(null, init);
    this.#text = text;
  }

  override readonly text = async (): Promise<string> => {
    if (this.#isRead || this.#ordinary) return this.#asOrdinary().text();
    this.#isRead = true;
    return this.#text;
  };

  #asOrdinary(): Response {
    if (this.#ordinary) return this.#ordinary;
    this.#ordinary = new Response(this.#text || null, this);
    if (this.#isRead) void this.#ordinary.text();
    return this.#ordinary;
  }

  static {
    for (const name of BODY_MEMBERS) {
      Object.defineProperty(TextResponse.prototype, name, {
        get(this: TextResponse): unknown {
          const ordinary = this.#asOrdinary();
          const member: unknown = Reflect.get(ordinary, name);
          return typeof member === "function" ? member.bind(ordinary) : member;
        },
      });
    }
  }
}
