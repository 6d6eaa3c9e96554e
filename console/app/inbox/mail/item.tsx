// An e-mail in a transcript: headers, sender checks, text with quotes folded, attachments, and what became of a reply.
//
// Pictures are drawn from the e-mail's own bytes, so nothing in it runs or makes a request.

import { Check, Clock, Download, FileText, Forward, Reply, TriangleAlert, Type } from "lucide-preact";
import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { dateTime } from "../../lib/dates";
import { download } from "../../lib/download";
import { bytesText, visibleName } from "../../lib/text";
import type { Item } from "../../transcript/item";
import { richText } from "../../transcript/links";
import { Avatar } from "../../ui/avatar";
import { Button, IconButton } from "../../ui/button";
import { toast } from "../../ui/feedback";
import { writeTo } from "../state/actions";
import { advises, type Chat } from "../state/chat";
import { agentName } from "../state/people";
import { openForward } from "./dialog";
import { change, replyTo } from "./drafts";
import { formatted } from "./formatted";
import { t } from "./messages";
import { deliveryText, isUnreached } from "./send";
import { answerable, isMailThread, type Mail, mailOf, partOf, retryFailed } from "./thread";
import "./item.css";

/** Larger or further pictures are only offered for download. */
const IMAGE_BYTES_MAX = 4 << 20;
const IMAGES_MAX = 10;
const IMAGE_PIXELS_MAX = 1200;

const people = (list: Mail["from"][]): string =>
  list.flatMap((who) => (who ? visibleName(who.name ? `${who.name} <${who.address}>` : who.address) : [])).join(", ");

const save = (item: Item, part: number, name: string): Promise<void> =>
  partOf(item, part).then((blob) => download(blob, visibleName(name)), () => toast(t("save-failed"), "bad"));

function Picture({ item, part, name }: { item: Item; part: number; name: string }): VNode | null {
  const element = useRef<HTMLCanvasElement>(null);
  const [state, setState] = useState<"loading" | "drawn" | "failed">("loading");
  async function draw(): Promise<void> {
    const [image, canvas] = [await createImageBitmap(await partOf(item, part)), element.current];
    if (!canvas) return;
    const scale = Math.min(1, IMAGE_PIXELS_MAX / Math.max(image.width, image.height));
    Object.assign(canvas, { width: Math.ceil(image.width * scale), height: Math.ceil(image.height * scale) });
    canvas.getContext("2d")?.drawImage(image, 0, 0, canvas.width, canvas.height);
    image.close();
  }
  useEffect(() => void draw().then(() => setState("drawn"), () => setState("failed")), []);
  return state === "failed" ? null : <canvas ref={element} role="img" aria-label={visibleName(name)} data-state={state} />;
}

function Delivery({ state }: { state: string }): VNode {
  const Icon = state === "sent" ? Check : state === "waiting" ? Clock : TriangleAlert;
  return <span class="delivery mail-delivery" data-state={state} role="status"><Icon size={14} aria-hidden />{deliveryText(state)}</span>;
}

const Text = ({ text }: { text?: string }): VNode => <div class="text" dir="auto">{richText(text?.trim())}</div>;

function Facts({ item, mail }: { item: Item; mail: Mail }): VNode {
  const fields = [
    ["from", people([mail.from])], ["reply-to", people([mail.reply_to])], ["to", people(mail.to)], ["cc", people(mail.cc)], ["bcc", mail.bcc.map(visibleName).join(", ")],
  ].filter(([, value]) => value);
  return (
    <>
      <dl>{fields.map(([name, value]) => <div key={name}><dt>{t(`mail-${name}`)}</dt><dd><bdi>{value}</bdi></dd></div>)}</dl>
      {!item.seat && (mail.automatic || mail.is_third_party) && (
        <div class="mail-marks">
          {mail.automatic && <span class="badge warn">{t(`mail-automatic-${mail.automatic}`)}</span>}
          {mail.is_third_party && <span class="badge warn">{t("mail-third-party")}</span>}
        </div>
      )}
    </>
  );
}

function Checks({ checks }: { checks: Record<string, string> }): VNode {
  const results = Object.entries(checks);
  return (
    <details class="mail-checks" open={results.some(([, result]) => result === "fail")}>
      <summary>{t("mail-checks")}</summary>
      <div class="mail-marks">
        {results.map(([name, result]) => (
          <span key={name} class={`badge ${result === "fail" ? "bad" : result === "pass" ? "good" : ""}`} data-check={name}>{name.toUpperCase()} {t(`mail-check-${result}`)}</span>
        ))}
        <small class="hint">{t("mail-checks-note")}</small>
      </div>
    </details>
  );
}

function Body({ item, mail, isFormatted }: { item: Item; mail: Mail; isFormatted: boolean }): VNode {
  const hasText = mail.parts.some((part) => part.kind === "text" && part.text.trim());
  const html = isFormatted && mail.html;
  let drawn = 0;
  function picture(part: number): VNode | false {
    const file = mail.attachments.at(part - 1);
    return Boolean(file?.is_image && file.bytes <= IMAGE_BYTES_MAX && drawn++ < IMAGES_MAX) && <Picture key={`${part}/${drawn}`} item={item} part={part} name={file?.name ?? ""} />;
  }
  const stretch = ({ kind, text }: Mail["parts"][number]): VNode =>
    kind === "text" || !hasText ? <Text text={text} /> : <details class="mail-fold"><summary>{t(`mail-fold-${kind}`)}</summary><Text text={text} /></details>;
  const content = html ? <div class="mail-formatted" tabindex={0}>{formatted(html, picture)}</div> : mail.is_unreadable ? <Text text={item.text} /> : mail.parts.map(stretch);
  const pictures = mail.attachments.map((file, at) => !(html && file.is_inline) && picture(at + 1));
  return (
    <>
      {content}
      {html ? mail.pictures_left_out > 0 && <small class="hint">{t("mail-pictures-left-out")}</small> : mail.is_cut && <small class="hint">{t("mail-cut")}</small>}
      {pictures.some(Boolean) && <div class="mail-pictures">{pictures}</div>}
      {mail.attachments.length > 0 && (
        <div class="mail-files">
          {mail.attachments.map((file, at) => (
            <button type="button" key={at} class="attachment" title={t("mail-download", { name: visibleName(file.name) })} onClick={() => save(item, at + 1, file.name)}>
              <FileText size={16} aria-hidden /><bdi>{visibleName(file.name)}</bdi><small>{bytesText(file.bytes)}</small>
            </button>
          ))}
        </div>
      )}
      {mail.recipients.length > (mail.recipients.some(isUnreached) ? 0 : 1) && (
        <ul class="mail-recipients" aria-label={t("mail-recipients")}>
          {mail.recipients.map((one) => <li key={one.address}><bdi>{visibleName(one.address)}</bdi><Delivery state={one.delivery} /></li>)}
        </ul>
      )}
      {mail.checks && <Checks checks={mail.checks} />}
    </>
  );
}

function Actions({ chat, item }: { chat: Chat; item: Item }): VNode | null {
  if (!chat.isServed.value || advises(chat.role.value) || !isMailThread(chat)) return null;
  function answer(): void {
    change(chat, replyTo(chat, item) ?? {});
    writeTo(chat, false);
  }
  const canAnswer = answerable(chat).some((one) => one.n === item.n && one.conversation === item.conversation);
  return (
    <>
      {canAnswer && <IconButton small data-action="reply" icon={Reply} label={t("mail-answer")} onClick={answer} />}
      <IconButton small data-action="forward" icon={Forward} label={t("mail-forward")} onClick={() => openForward(chat, item)} />
    </>
  );
}

/** `item` comes from `withMails`. With its `chat`, it can be answered and forwarded. */
export function MailItem({ item, chat }: { item: Item; chat?: Chat }): VNode {
  const [isFormatted, setFormatted] = useState(false);
  const { data: mail, hasFailed } = item.erased ? { data: undefined, hasFailed: false } : mailOf(item);
  const delivery = item.seat && (item.why ?? mail?.delivery);
  const author = item.seat ? agentName(item.seat, item.at) : visibleName(mail?.from?.name || mail?.from?.address);
  return (
    <li class={item.seat ? "mail out" : "mail"} data-n={item.n} data-kind="mail" data-delivery={delivery || undefined}>
      <div class="mail-head">
        <Avatar name={author} />
        <div class="mail-author">
          <strong><bdi>{author}</bdi></strong>
          <small><time>{dateTime(item.at)}</time>{delivery && <Delivery state={delivery} />}{item.isMerged && <span class="badge merged">{t("mail-merged")}</span>}</small>
        </div>
        {mail && (
          <div class="mail-actions">
            {chat && mail.reply && <Actions chat={chat} item={item} />}
            {mail.html && <IconButton small data-action="format" icon={Type} label={t("mail-formatted")} aria-pressed={isFormatted} onClick={() => setFormatted(!isFormatted)} />}
            <IconButton small class="original" icon={Download} label={t("mail-original")} onClick={() => save(item, 0, `${item.n}.eml`)} />
          </div>
        )}
      </div>
      {mail && <Facts item={item} mail={mail} />}
      {mail && <h3><bdi>{visibleName(mail.subject) || t("mail-no-subject")}</bdi></h3>}
      {item.erased ? <div class="text erased hint">{t("erased")}</div> : mail ? <Body item={item} mail={mail} isFormatted={isFormatted} /> : <Text text={item.text} />}
      {hasFailed && !mail && <div class="mail-line"><small class="hint">{t("mail-not-loaded")}</small><Button small onClick={retryFailed}>{t("retry")}</Button></div>}
    </li>
  );
}
