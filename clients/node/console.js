// Every page of the console in Chromium: with hostile key names, by keyboard, on a phone, light and dark.
//
//   console.js checks plain PORT     PORT is the client port; the HTTP port is 4 above it, as clients/run has it
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import puppeteer from "puppeteer-core";
import { createClient } from "redis";
import { same, until } from "./common.js";

const [, , , , port] = process.argv;
const chromium = ["/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome"].find(fs.existsSync);

const hostile = [
  "con:<img src=x onerror=alert(1)>",
  "con:\"quote'\\",
  "con:line\nbreak",
  "con:\u202ereversed",
  "con:日本語",
];

async function open(browser, faults) {
  const page = await browser.newPage();
  page.on("pageerror", (e) => faults.push(e.message));
  page.on("console", (m) => m.type() === "error" && faults.push(m.text()));
  page.on("dialog", (d) => faults.push(`a script of a key runs: ${d.message()}`));
  await page.goto(`http://127.0.0.1:${Number(port) + 4}/`);
  return page;
}

const text = (page) => page.$eval("main", (m) => m.innerText);
const shows = (page, what) =>
  until(`the page shows ${what}`, async () => (await text(page).catch(() => "")).includes(what));

async function go(page, hash, what) {
  await page.evaluate((to) => {
    location.hash = to;
  }, hash);
  await shows(page, what);
}

// press presses Tab until an element with a text has the focus, and then Enter.
async function press(page, label) {
  for (let i = 0; i < 200; i++) {
    await page.keyboard.press("Tab");
    if (await page.evaluate((l) => document.activeElement?.textContent === l, label))
      return page.keyboard.press("Enter");
  }
  throw new Error(`no Tab leads to "${label}"`);
}

// Text that is typed and shown stands for the same bytes.
async function checkBytes(page) {
  const wrong = await page.evaluate(async () => {
    const { bytesOf, shown } = await import("/console/bytes.js");
    const all = Array.from({ length: 256 }, (_, i) => String.fromCharCode(i));
    return [
      "",
      "plain",
      "Z\xc3\xbcrich",
      "\xff\x00",
      '"',
      '"\\x41"',
      "a\\b",
      "\xe2\x80\xaeabc",
      "line\nbreak",
      all.join(""),
      ...all,
    ]
      .flatMap((b) => [b, `\xef\xbb\xbf${b}`])
      .filter((b) => bytesOf(shown(b)) !== b || bytesOf(shown(b, true)) !== b);
  });
  same(wrong, [], "bytes that are shown and typed again");
}

async function checkPages(page) {
  const pages = {
    "#/": "Nodes",
    "#/ring": "Data placement",
    "#/load": "Current commands",
    "#/keys": "of",
    "#/siblings": "Keys with siblings",
    "#/repair": "Keys repaired",
    "#/regions": "All keys are shared",
  };
  for (const [hash, what] of Object.entries(pages)) {
    for (const width of [1280, 360]) {
      await page.setViewport({ width, height: 740 });
      await page.emulateMediaFeatures([{ name: "prefers-color-scheme", value: width === 360 ? "dark" : "light" }]);
      await go(page, hash, what);
      same(
        await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth),
        true,
        `${hash} fits ${width} pixels`,
      );
      same(await page.$$eval("h1", (all) => all.length), 1, `headings of ${hash}`);
      const nameless = await page.$$eval("button, input, select, textarea, a", (all) =>
        all
          .filter((e) => !e.textContent.trim() && !e.labels?.length && !e.getAttribute("aria-label"))
          .map((e) => e.outerHTML),
      );
      same(nameless, [], `elements without a name in ${hash}`);
    }
  }
  await page.setViewport({ width: 1280, height: 800 });
}

// A key is found, changed and deleted with the keyboard alone.
async function checkKeyboard(page, client) {
  await go(page, "#/keys?match=con:&key=con:<img src=x onerror=alert(1)>", "its replicas are equal");
  await shows(page, `value of ${hostile[0]}`);
  await press(page, "Edit");
  await page.keyboard.press("Tab");
  await page.keyboard.down("Control");
  await page.keyboard.press("a");
  await page.keyboard.up("Control");
  await page.keyboard.type("<b>typed</b>");
  await press(page, "Save");
  await page.waitForSelector("dialog[open]");
  same((await page.$eval("dialog", (d) => d.innerText)).includes(hostile[0]), true, "the question names the key");
  await press(page, "Replace");
  await until("the new value", async () => (await client.get(hostile[0])) === "<b>typed</b>");
  await press(page, "Delete");
  await page.waitForSelector("dialog[open]");
  await page.keyboard.press("Escape");
  await page.waitForSelector("dialog", { hidden: true });
  same(await client.exists(hostile[0]), 1, "Escape deletes nothing");
  await press(page, "Delete");
  await page.waitForSelector("dialog[open]");
  await press(page, "Delete");
  await until("the key is gone", async () => (await client.exists(hostile[0])) === 0);
  await shows(page, "5 keys shown."); // the page goes back to the list, which would replace the next check's address
}

// Edit and Save keeps a byte order mark.
async function checkByteOrderMark(page, client) {
  await client.set("bom", "\ufeffmarked");
  await go(page, "#/keys?match=bom&key=bom", "marked");
  await shows(page, "its replicas are equal");
  await press(page, "Edit");
  await page.$eval("[data-key=edit] textarea", (e) => {
    e.value = e.value.replace("marked", "edited");
  });
  await press(page, "Save");
  await page.waitForSelector("dialog[open]");
  await press(page, "Replace");
  await until("the edited value", async () => (await client.get("bom")).endsWith("edited"));
  same(await client.get("bom"), "\ufeffedited", "the saved value");
  await shows(page, "edited");
  await client.del("bom");
}

// The value of a key far down the list is in view.
async function checkFarKey(page, client) {
  const names = Array.from({ length: 90 }, (_, i) => `far:${i}`);
  await client.mSet(names.map((name) => [name, "a far value"]));
  for (const width of [360, 1280]) {
    await page.setViewport({ width, height: 800 });
    await go(page, "#/keys?match=far:*", "90 keys shown");
    await page.waitForSelector(".detail-of", { hidden: true });
    await page.locator(".list tbody tr:last-child a").click();
    await shows(page, "its replicas are equal");
    await shows(page, "a far value"); // the value and the replicas are separate requests
    const inView = (e) => e.getBoundingClientRect().top >= 0 && e.getBoundingClientRect().bottom <= innerHeight;
    same([await page.$eval(".key-name", inView), await page.$eval(".value", inView)], [true, true], `at ${width}`);
  }
  await client.del(names);
}

// Bytes that are no UTF-8, in a key, a value and the slow log, break no page.
async function checkBinary(page, client) {
  const name = Buffer.from("bin:\xff\xc3", "latin1");
  const [[setting, usual]] = Object.entries(await client.configGet("slowlog-log-slower-than"));
  await client.configSet(setting, "0");
  await client.set(name, Buffer.from([0xfe, 0]));
  await client.configSet(setting, usual);
  await go(page, "#/load", '"bin:\\xff\\xc3"');
  await go(page, "#/keys?match=bin:*", "1 key shown");
  await page.locator(".list tbody a").click();
  await shows(page, '"\\xfe\\x00"');
  await client.del(name);
}

// A user without permission for the cluster pages is told so, and can still browse keys.
async function checkPlainUser(page, client) {
  for (const denied of ["-@dangerous", "-ring", "-info"]) {
    await client.aclSetUser("plain", ["reset", "on", ">secret", "~*", "+@all", denied]);
    await page.evaluate(async () => (await import("/console/api.js")).login("plain", "secret"));
    await page.reload();
    await go(page, "#/", "this user needs permission");
    same(
      (await page.$eval("body", (b) => b.innerText)).includes("is not responding"),
      false,
      `an alarm with ${denied}`,
    );
    await go(page, "#/keys?match=con:&key=con:hash", "<i>value</i>");
  }
  await page.goto("about:blank");
  await client.aclDelUser("plain");
}

async function main() {
  if (!chromium) {
    console.log("types only: there is no Chromium");
    return;
  }
  const client = await createClient({ url: `redis://127.0.0.1:${port}` }).connect();
  for (const key of hostile) await client.set(key, `value of ${key}`);
  await client.hSet("con:hash", { "<b>field</b>": "<i>value</i>" });
  const args = [
    "--no-sandbox",
    "--disable-component-update",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
  ];
  const browser = await puppeteer.launch({ executablePath: chromium, args });
  const faults = [];
  try {
    const page = await open(browser, faults);
    await shows(page, "Every key can be read and written.");
    await checkBytes(page);
    await checkPages(page);
    await go(page, "#/keys?match=con:*", "<img src=x onerror=alert(1)>");
    await shows(page, '"con:\\xe2\\x80\\xaereversed"'); // a name that would turn what is around it is escaped
    await go(page, "#/keys?match=con:&key=con:hash", "<i>value</i>");
    await checkKeyboard(page, client);
    await checkByteOrderMark(page, client);
    await checkFarKey(page, client);
    await checkBinary(page, client);
    await checkPlainUser(page, client);
    same(faults, [], "faults in the browser");
  } finally {
    await browser.close();
    await client.del([...hostile, "con:hash"]);
    await client.close();
  }
  console.log(`${await chromiumVersion()}: every page, by keyboard, at 360 and 1280 pixels`);
}

const chromiumVersion = async () => execFileSync(chromium, ["--version"], { encoding: "utf8" }).trim();

main().catch((e) => {
  console.error(e);
  process.exit(1);
});
