//! Placeholders that tell an agent what kind of message a customer sent, in Chinese and English.
//!
//! A transcript is stored once and read in either language, so each placeholder carries both.

/// Begins the lines at the end of a message that repeat an earlier one.
pub(crate) const QUOTE: &str = "\n[引用 quote] ";
/// Stands for a message whose content Tidegate cannot read.
pub(crate) const UNSUPPORTED: &str = "[不支持的消息 unsupported message]";
/// Stands for a file of unknown kind that could not be fetched.
pub(crate) const FILE: &str = "[文件 file]";
/// Notes that the customer withdrew an earlier message.
pub(crate) const RECALLED: &str = "[客户撤回了一条消息 the customer recalled a message]";

/// The placeholder for a provider's name of a message type, or for a media type such as `image/jpeg`.
pub(crate) fn label(kind: &str) -> String {
    let known = match kind.split('/').next().unwrap_or_default() {
        "image" | "img" | "picture" | "photo" | "user_local_image" => "[图片 image]",
        "audio" | "voice" => "[语音 voice]",
        "video" | "media" | "reel" | "ig_reel" | "user_local_video" => "[视频 video]",
        "file" | "document" | "application" => FILE,
        "text" if kind.contains('/') => FILE,
        "sticker" | "emoji" => "[表情 sticker]",
        "location" | "position" => "[位置 location]",
        "contacts" | "share_user" | "share_chat" => "[名片 card]",
        "folder" => "[文件夹 folder]",
        "hongbao" => "[红包 red packet]",
        "merge_forward" | "merged_msg" => "[聊天记录 chat history]",
        "note" => "[笔记 note]",
        "calendar" | "general_calendar" | "share_calendar_event" => "[日程 calendar event]",
        "video_chat" => "[视频会议 video call]",
        "vote" => "[投票 poll]",
        "todo" => "[任务 task]",
        "interactive" | "interactiveCard" | "template" | "retain_consult_card" => "[卡片 interactive card]",
        "" | "text" | "unsupported" | "unknown" | "other" => UNSUPPORTED,
        _ => return format!("{UNSUPPORTED} {kind}"),
    };
    known.to_owned()
}
