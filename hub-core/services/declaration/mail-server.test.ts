import { expect, test } from "vitest";
import { mailServerOf } from "./mail-server.ts";

test.each([
  [
    "SMTPS://me%40shop.example:100%@Mail.example/",
    { host: "mail.example", port: 465, tls: "direct", login: { user: "me@shop.example", pass: "100%" } },
  ],
  ["smtp://[::1]", { host: "[::1]", port: 587, tls: "starttls", login: null }],
  ["smtp://mail.example:465", { tls: "direct" }],
  ["smtps://mail.example:587", { tls: "starttls" }],
])("%s names a mail server", (url, server) => {
  expect(mailServerOf(url)).toMatchObject(server);
});

test.each(["smtp://", "https://mail.example", "smtp://mail.example:70000", "smtp://a:b@mail.example?tls=off"])(
  "%s is refused",
  (url) => {
    expect(mailServerOf(url)).toBeNull();
  },
);
