// The emoji on offer, each with the English and Chinese words that find it.

export type Emoji = [symbol: string, en: string, zh: string];

export const EMOJI: Record<string, Emoji[]> = {
  faces: [
    ["😀", "grin happy", "开心"], ["😊", "smile blush", "微笑"], ["🙂", "slight smile", "笑脸"], ["😄", "laugh", "大笑"],
    ["😁", "beam", "露齿笑"], ["😅", "sweat smile", "尴尬"], ["😂", "tears joy", "笑哭"], ["😉", "wink", "眨眼"],
    ["😍", "heart eyes", "喜欢"], ["🥰", "love", "喜爱"], ["🤗", "hug", "拥抱"], ["🤩", "star eyes", "惊喜"],
    ["🥳", "party", "庆祝"], ["😎", "cool", "酷"], ["😇", "angel", "天使"], ["😋", "tasty", "好吃"],
    ["😌", "relieved", "放心"], ["🤔", "thinking", "思考"], ["🧐", "checking", "查看"], ["😐", "neutral", "平静"],
    ["😮", "surprised", "惊讶"], ["😳", "embarrassed", "脸红"], ["😬", "awkward", "为难"], ["😕", "confused", "困惑"],
    ["😟", "worried", "担心"], ["😔", "sorry", "抱歉"], ["😞", "disappointed", "失望"], ["🥺", "pleading", "拜托"],
    ["😢", "sad", "难过"], ["😭", "crying", "大哭"], ["😓", "sweat", "汗"], ["😴", "sleeping", "睡觉"],
  ],
  gestures: [
    ["👍", "thumbs up yes", "赞"], ["👎", "thumbs down no", "不行"], ["👌", "ok", "好的"], ["👋", "wave hello bye", "你好 再见"],
    ["🙏", "thanks please", "谢谢"], ["👏", "clap", "鼓掌"], ["🙌", "hooray", "欢呼"], ["🤝", "handshake", "握手"],
    ["💪", "strong", "加油"], ["🤞", "fingers crossed luck", "好运"], ["✌️", "victory", "胜利"], ["👉", "point right", "向右"],
    ["👈", "point left", "向左"], ["👆", "point up", "向上"], ["👇", "point down", "向下"], ["👀", "eyes look", "看"],
  ],
  things: [
    ["📦", "parcel package", "包裹"], ["🚚", "delivery truck", "配送"], ["✈️", "plane flight", "飞机"], ["🏠", "home address", "地址"],
    ["🛒", "cart order", "购物车"], ["🛍️", "shopping bags", "购物"], ["🎁", "gift", "礼物"], ["🧧", "red envelope", "红包"],
    ["🏷️", "label price", "标签"], ["💳", "card payment", "银行卡"], ["💰", "money refund", "退款"], ["🧾", "receipt invoice", "发票"],
    ["📧", "mail", "邮件"], ["📞", "phone call", "电话"], ["📱", "mobile", "手机"], ["💻", "computer", "电脑"],
    ["📷", "camera photo", "照片"], ["📎", "attachment", "附件"], ["📝", "note", "记录"], ["📅", "calendar date", "日期"],
    ["⏰", "alarm clock", "时间"], ["⏳", "wait", "等待"], ["🔍", "search", "查找"], ["🔧", "repair", "维修"],
    ["🔑", "key password", "密码"], ["🔒", "lock", "安全"], ["💡", "idea tip", "提示"], ["☕", "coffee", "咖啡"],
    ["🎂", "birthday cake", "生日"], ["🌹", "rose", "玫瑰"], ["💐", "flowers", "鲜花"], ["☀️", "sun", "太阳"],
  ],
  symbols: [
    ["❤️", "heart love", "爱心"], ["💙", "blue heart", "蓝心"], ["💚", "green heart", "绿心"], ["✨", "sparkles", "闪亮"],
    ["🎉", "congratulations", "恭喜"], ["⭐", "star", "星星"], ["🔥", "fire hot", "热门"], ["💯", "hundred", "满分"],
    ["✅", "done check", "完成"], ["❌", "cross wrong", "错误"], ["⚠️", "warning", "警告"], ["❓", "question", "问题"],
    ["❗", "important", "重要"], ["➡️", "arrow next", "箭头"], ["🔄", "exchange again", "换货"], ["🔗", "link", "链接"],
  ],
};

export const ALL_EMOJI = Object.values(EMOJI).flat();

export function findEmoji(search: string): Emoji[] {
  const words = search.toLowerCase().split(/\s+/);
  return ALL_EMOJI.filter((emoji) => words.every((word) => emoji.join(" ").includes(word)));
}
