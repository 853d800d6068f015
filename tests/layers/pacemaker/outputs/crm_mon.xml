<pacemaker-result api-version="2.25" request="crm_mon --one-shot --inactive --output-as=xml">
  <pacemakerd sys_from="pacemakerd" state="running" last_updated="2026-11-27 03:28:20Z"/>
  <summary>
    <stack type="corosync"/>
    <current_dc present="true" version="2.1.5-a3f44794f94" name="node1" id="1" with_quorum="true" mixed_version="false"/>
    <last_update time="Fri Nov 27 03:28:20 2026"/>
    <last_change time="Fri Nov 27 03:24:44 2026" user="root" client="cibadmin" origin="node1"/>
    <nodes_configured number="3"/>
    <resources_configured number="4" disabled="0" blocked="0"/>
    <cluster_options stonith-enabled="true" symmetric-cluster="true" no-quorum-policy="stop" maintenance-mode="false" stop-all-resources="false" stonith-timeout-ms="60000" priority-fencing-delay-ms="0"/>
  </summary>
  <nodes>
    <node name="node1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="true" resources_running="2" type="member"/>
    <node name="node2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="2" type="member"/>
    <node name="node3" id="3" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="0" type="member"/>
  </nodes>
  <resources>
    <resource id="fence_node1_1" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="node2" id="2" cached="true"/>
    </resource>
    <resource id="fence_node2_1" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="node1" id="1" cached="true"/>
    </resource>
    <resource id="fence_node3_1" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="node1" id="1" cached="true"/>
    </resource>
    <resource id="p_ip_internal" resource_agent="ocf:heartbeat:IPaddr2" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="node2" id="2" cached="true"/>
    </resource>
  </resources>
  <node_history>
    <node name="node2">
      <resource_history id="fence_node1_1" orphan="false" migration-threshold="3">
        <operation_history call="33" task="start" rc="0" rc_text="ok" last-rc-change="Fri Nov 27 03:24:45 2026" exec-time="160ms" queue-time="0ms"/>
        <operation_history call="34" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Fri Nov 27 03:24:45 2026" exec-time="1068ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="p_ip_internal" orphan="false" migration-threshold="3">
        <operation_history call="35" task="start" rc="0" rc_text="ok" last-rc-change="Fri Nov 27 03:25:11 2026" exec-time="485ms" queue-time="1ms"/>
        <operation_history call="36" task="monitor" rc="0" rc_text="ok" interval="3000ms" last-rc-change="Fri Nov 27 03:25:11 2026" exec-time="397ms" queue-time="0ms"/>
      </resource_history>
    </node>
    <node name="node1">
      <resource_history id="fence_node3_1" orphan="false" migration-threshold="3">
        <operation_history call="28" task="start" rc="0" rc_text="ok" last-rc-change="Fri Nov 27 03:24:50 2026" exec-time="327ms" queue-time="0ms"/>
        <operation_history call="29" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Fri Nov 27 03:24:50 2026" exec-time="274ms" queue-time="0ms"/>
      </resource_history>
      <resource_history id="fence_node2_1" orphan="false" migration-threshold="3">
        <operation_history call="24" task="start" rc="0" rc_text="ok" last-rc-change="Fri Nov 27 03:24:47 2026" exec-time="472ms" queue-time="0ms"/>
        <operation_history call="25" task="monitor" rc="0" rc_text="ok" interval="60000ms" last-rc-change="Fri Nov 27 03:24:48 2026" exec-time="377ms" queue-time="0ms"/>
      </resource_history>
    </node>
  </node_history>
  <fence_history>
    <fence_event action="reboot" target="node3" client="pacemaker-controld.1096" origin="node1" status="success" delegate="node1" completed="2026-11-27 03:25:11Z"/>
    <fence_event action="reboot" target="node3" client="pacemaker-controld.1087" origin="node2" status="failed" exit-reason="Fence agent did not complete within 7s" delegate="node1" completed="2026-11-27 03:22:15Z"/>
    <fence_event action="reboot" target="node3" client="pacemaker-controld.1087" origin="node2" status="failed" exit-reason="Fence agent did not complete within 7s" delegate="node1" completed="2026-11-27 03:22:08Z"/>
    <fence_event action="reboot" target="node3" client="pacemaker-controld.1087" origin="node2" status="failed" exit-reason="Fence agent did not complete within 7s" delegate="node1" completed="2026-11-27 03:21:56Z"/>
    <fence_event action="reboot" target="node3" client="pacemaker-controld.1087" origin="node2" status="failed" exit-reason="Fence agent did not complete within 7s" delegate="node1" completed="2026-11-27 03:21:48Z"/>
    <fence_event action="reboot" target="node3" client="pacemaker-controld.1087" origin="node2" status="failed" exit-reason="Fence agent did not complete within 7s" delegate="node1" completed="2026-11-27 03:21:37Z"/>
    <fence_event action="reboot" target="node3" client="pacemaker-controld.1087" origin="node2" status="failed" exit-reason="Fence agent did not complete within 7s" delegate="node1" completed="2026-11-27 03:21:30Z"/>
  </fence_history>
  <bans>
    <ban id="l_fence_node3_1" resource="fence_node3_1" node="node3" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="l_fence_node2_1" resource="fence_node2_1" node="node2" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="l_fence_node1_1" resource="fence_node1_1" node="node1" weight="-1000000" promoted-only="false" master_only="false"/>
  </bans>
  <status code="0" message="OK"/>
</pacemaker-result>
