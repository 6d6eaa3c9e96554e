reopen = 重新开放
reopen-title = 重新开放名单：{ $result }
reopen-text = { $rows } 行将恢复为待处理。被拒的尝试不再计入任何次数上限，因此请仅在线路、账号或设置出现故障后使用。免打扰名单仍然有效。
